// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/uring_writes.h"

#include <liburing.h>
#include <sys/socket.h>

#include <cerrno>

#include "common/check.h"

namespace belfry::reactor {
namespace {

// With MSG_DONTWAIT, a send completes during the submission, even if the socket is full.
constexpr int kFlags = MSG_NOSIGNAL | MSG_DONTWAIT;

class UringWrites final : public WriteBatch {
 public:
  UringWrites() : open_(io_uring_queue_init(kWritesMax, &ring_, 0) == 0) {
    // This feature flag indicates Linux 5.12 or later. Earlier kernels may leave a send to a worker
    // thread.
    if ((ring_.features & IORING_FEAT_NATIVE_WORKERS) == 0) Close();
  }
  ~UringWrites() override { Close(); }
  UringWrites(const UringWrites&) = delete;
  UringWrites& operator=(const UringWrites&) = delete;

  bool open() const { return open_; }

  void Write(std::span<SocketWrite> writes) override {
    if (!open_) return;
    for (size_t i = 0; i < writes.size(); ++i) Queue(writes[i], messages_.at(i));
    const int submitted = io_uring_submit(&ring_);
    for (int left = submitted; left > 0; --left) TakeResult();
    // The remaining entries must never be submitted, because their transmitters now write the same
    // bytes themselves.
    if (submitted != static_cast<int>(writes.size())) Close();
  }

 private:
  void Queue(SocketWrite& write, msghdr& message) {
    io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
    if (write.count == 1) {
      io_uring_prep_send(entry, write.fd, write.pieces[0].iov_base, write.pieces[0].iov_len,
                         kFlags);
    } else {
      message.msg_iov = write.pieces.data();
      message.msg_iovlen = write.count;
      io_uring_prep_sendmsg(entry, write.fd, &message, kFlags);
    }
    io_uring_sqe_set_data(entry, write.written);
  }
  void TakeResult() {
    io_uring_cqe* result = nullptr;
    int error = -EINTR;
    while (error == -EINTR) error = io_uring_wait_cqe(&ring_, &result);
    BELFRY_CHECK(error == 0);
    if (result->res > 0) {
      *static_cast<size_t*>(io_uring_cqe_get_data(result)) = static_cast<size_t>(result->res);
    }
    io_uring_cqe_seen(&ring_, result);
  }
  void Close() {
    if (open_) io_uring_queue_exit(&ring_);
    open_ = false;
  }

  io_uring ring_{};
  bool open_;
  std::array<msghdr, kWritesMax> messages_{};
};

}  // namespace

std::unique_ptr<WriteBatch> OpenUringWrites() {
  auto writes = std::make_unique<UringWrites>();
  if (!writes->open()) return nullptr;
  return writes;
}

}  // namespace belfry::reactor
