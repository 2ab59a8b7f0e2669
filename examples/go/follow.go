// SPDX-License-Identifier: Apache-2.0

// Follow prints the messages of a wildcard with stock gRPC. After a lost connection it subscribes
// again, resumes replay topics at their positions, and reports where messages may be missing.
//
// usage: follow HOST:PORT WILDCARD [now|earliest]     the third word is the start in replay topics
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	belfry "example.com/app/belfry/v1"
)

func connect(address string) (*grpc.ClientConn, error) {
	// By default, gRPC waits up to two minutes between attempts to connect.
	pauses := backoff.DefaultConfig
	pauses.MaxDelay = 5 * time.Second
	return grpc.Dial(address, grpc.WithInsecure(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: pauses, MinConnectTimeout: 5 * time.Second}),
		// Detects a broker that stops answering, also while nobody publishes.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}))
}

// progress builds the request of each Subscribe call from the events of the earlier calls.
type progress struct {
	wildcard, start string
	reconnected     bool
	subscribed      *belfry.SubscribeResult
	positions       map[string]*belfry.Position
}

func (p *progress) note(event *belfry.SubscribeResponse) {
	for _, run := range event.GetBatch().GetRuns() {
		p.positions[run.Topic] = &belfry.Position{Epoch: run.Epoch, Offset: run.BaseOffset + uint64(run.Count)}
	}
	if attached := event.GetAttached(); attached != nil {
		p.positions[attached.Topic] = attached.Next
	}
	// A refusal has no position.
	if subscribed := event.GetSubscribed(); subscribed != nil && subscribed.Error == nil {
		p.subscribed = subscribed
		// Live topics cannot be resumed, so the next call begins with a gap.
		p.reconnected = p.reconnected || subscribed.LiveToo || p.start == ""
	}
}

func (p *progress) nextRequest() *belfry.SubscribeRequest {
	request := &belfry.SubscribeRequest{
		Filters: []*belfry.Filter{{Kind: belfry.FilterKind_FILTER_KIND_WILDCARD, Text: p.wildcard}},
		Notices: true, Reconnected: p.reconnected}
	switch {
	case len(p.subscribed.GetAsOf()) > 0:
		resume := &belfry.Resume{OthersAfter: p.subscribed.AsOf, OthersFromEarliest: p.start != "now"}
		for topic, next := range p.positions {
			resume.Topics = append(resume.Topics, &belfry.TopicPosition{Topic: topic, Next: next})
		}
		request.Start = &belfry.Start{At: &belfry.Start_Resume{Resume: resume}}
	case p.start == "now":
		request.Start = &belfry.Start{At: &belfry.Start_Now{Now: true}}
	case p.start == "earliest":
		request.Start = &belfry.Start{At: &belfry.Start_Earliest{Earliest: true}}
	}
	return request
}

func show(event *belfry.SubscribeResponse) {
	for _, message := range event.GetBatch().GetMessages() {
		fmt.Printf("%s: %s\n", message.Topic, message.Payload)
	}
	if gap := event.GetGap(); gap.GetCountKnown() {
		fmt.Printf("(%d messages are missing: %s)\n", gap.Count, gap.Cause)
	} else if gap != nil {
		fmt.Printf("(messages may be missing: %s)\n", gap.Cause)
	} else if subscribed := event.GetSubscribed(); subscribed != nil {
		fmt.Printf("(%s)\n", subscribed.Verdict)
	} else if notice := event.GetNotice(); notice != nil {
		fmt.Printf("(%s)\n", notice.Error.GetText())
	}
}

func subscribe(broker belfry.BrokerClient, p *progress) error {
	events, err := broker.Subscribe(context.Background(), p.nextRequest())
	for err == nil {
		var event *belfry.SubscribeResponse
		if event, err = events.Recv(); err == nil {
			show(event)
			p.note(event)
		}
	}
	return err
}

func main() {
	p := &progress{positions: map[string]*belfry.Position{}}
	if len(os.Args) == 4 {
		p.start = os.Args[3]
	}
	if len(os.Args) != 3 && p.start != "now" && p.start != "earliest" {
		log.Fatal("usage: follow HOST:PORT WILDCARD [now|earliest]")
	}
	p.wildcard = os.Args[2]
	connection, err := connect(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	broker := belfry.NewBrokerClient(connection)
	random := rand.New(rand.NewSource(time.Now().UnixNano()))
	for {
		err := subscribe(broker, p)
		if code := status.Code(err); err != io.EOF && code != codes.Unavailable && code != codes.ResourceExhausted {
			log.Fatal(err)
		}
		fmt.Printf("(%s; trying again)\n", status.Convert(err).Message())
		// A random pause, because all other clients reconnect, too.
		time.Sleep(time.Duration(500+random.Intn(1000)) * time.Millisecond)
	}
}
