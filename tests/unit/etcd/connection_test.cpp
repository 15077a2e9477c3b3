// Responses that a healthy etcd does not send.
#include "etcd/connection.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <functional>
#include <thread>

#include "os/clock.hpp"

namespace pgcm::etcd {
namespace {

using asio::ip::tcp;

class EtcdResponse : public testing::Test {
  protected:
    // Empty if post() does not return. The member sends `bytes`, and then `afterwards` runs in the client's loop.
    std::optional<Answer<Response>> post(const std::string& bytes, milliseconds timeout,
                                         const std::function<void(tcp::socket&)>& afterwards) {
        asio::io_context loop;
        tcp::acceptor acceptor(loop, {asio::ip::address_v4::loopback(), 0});
        tcp::socket member(loop);
        const auto respond = [&]() -> asio::awaitable<void> {
            co_await acceptor.async_accept(member, asio::use_awaitable);
            std::string received;
            co_await asio::async_read_until(member, asio::dynamic_buffer(received), "{}", asio::use_awaitable);
            asio::write(member, asio::buffer(bytes));
            afterwards(member);
        };
        asio::co_spawn(loop, respond, asio::detached);

        postgres::Resolver resolver;
        const SystemClock clock;
        Connection connection(fmt::format("http://127.0.0.1:{}", acceptor.local_endpoint().port()), {}, resolver,
                              clock);
        const Request request{"kv/range", nlohmann::json::object()};
        const std::string no_token;
        std::optional<Answer<Response>> answer;
        asio::co_spawn(loop, connection.post(request, no_token, clock.now() + timeout),
                       [&](const std::exception_ptr&, Answer<Response> result) {
                           answer = std::move(result);
                           loop.stop();
                       });
        loop.run_for(20s);
        return answer;
    }

    std::optional<Answer<Response>> post_until_closed(const std::string& bytes) {
        return post(bytes, 1h, [](tcp::socket& member) { member.close(); });
    }
};

// The client is busy until after its deadline, which therefore ends between two reads.
TEST_F(EtcdResponse, a_member_that_freezes_in_the_middle_times_out) {
    constexpr auto timeout = 300ms;
    for (const std::string beginning : {"HTTP/1.1 200 OK\r\nContent-Length: 9000\r\n\r\n", "HTTP/1.1 200 OK\r\nX: "}) {
        const auto answer =
            post(beginning + std::string(8000, 'x'), timeout, [&](auto&) { std::this_thread::sleep_for(timeout); });
        ASSERT_TRUE(answer.has_value()) << "no deadline after " << beginning;
        ASSERT_FALSE(answer->has_value());
        EXPECT_TRUE(answer->error().message.ends_with("in time")) << answer->error().message;
    }
}

TEST_F(EtcdResponse, a_long_body_is_read_in_each_framing) {
    const std::string value(20000, 'x');
    const std::string body = R"({"header":{},"value":")" + value + R"("})";
    for (const auto& rest :
         {fmt::format("Content-Length: {}\r\n\r\n{}", body.size(), body),
          fmt::format("Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{}\r\n0\r\n\r\n", body.size(), body),
          "Connection: close\r\n\r\n" + body}) {
        const auto answer = post_until_closed("HTTP/1.1 200 OK\r\n" + rest);
        ASSERT_TRUE(answer && *answer) << rest.substr(0, 20);
        EXPECT_EQ(answer->value().body["value"], value);
    }
}

TEST_F(EtcdResponse, one_that_is_missing_cut_off_or_too_long_is_a_failure) {
    for (const std::string bytes :
         {"", "not HTTP\r\n\r\n", "HTTP/1.1 200", "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{\"header\":{}}",
          "HTTP/1.1 200 OK\r\nContent-Length: 9999999\r\n\r\n"}) {
        const auto answer = post_until_closed(bytes);
        ASSERT_TRUE(answer.has_value()) << bytes;
        ASSERT_FALSE(answer->has_value()) << bytes;
        EXPECT_TRUE(answer->error().message.starts_with(no_response)) << answer->error().message;
    }
}

}  // namespace
}  // namespace pgcm::etcd
