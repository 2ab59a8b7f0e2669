# SPDX-License-Identifier: Apache-2.0
#
# Build from the root of the source tree, because the image includes the client library.

FROM docker.io/library/node:26-slim
WORKDIR /belfry/client-lib/node
COPY client-lib/node .
RUN npm ci && npm run build && npm prune --omit=dev
WORKDIR /belfry/examples/regions
COPY examples/regions .
RUN npm ci --ignore-scripts
USER node
CMD ["node", "server.mjs"]
