// SPDX-License-Identifier: Apache-2.0
// A page that shows an answer while it is written, and after.
import { useState } from 'react';
import { Link, useFetcher } from 'react-router';
import { stop } from '../answers.server.js';
import { useEvents } from '../use-events.js';

export async function action({ params }) {
  await stop(params.id);
  return null;
}

export default function Page({ params }) {
  const [answer, setAnswer] = useState({ text: '' });
  const fetcher = useFetcher();
  useEvents(`/answers/${params.id}/events`, '', (event, close) => {
    const part = JSON.parse(event.data);
    if (part.done || part.failed) close();
    setAnswer(before => ({ ...part, text: before.text + (part.text ?? '') }));
  });
  return (
    <main>
      <p>{answer.text}</p>
      {answer.failed && <p role="alert">The answer ends here: {answer.failed}.</p>}
      {answer.done || answer.failed ?
        <Link to="/answers">Ask again</Link> :
        <fetcher.Form method="post"><button>Stop</button></fetcher.Form>}
    </main>
  );
}
