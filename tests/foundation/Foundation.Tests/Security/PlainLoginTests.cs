using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

/// <summary>A SASL/PLAIN message is the identity to act as (optional), the user and the password, separated by \0.</summary>
public class PlainLoginTests
{
    private readonly PlainMechanism _plain =
        new(new ConfiguredPasswords([new("alice", "pässword"), new("bob", "other")]));

    [Theory]
    [InlineData("\0alice\0pässword")]
    [InlineData("alice\0alice\0pässword")]
    public async Task A_user_with_its_password_is_known(string message)
    {
        var accepted = Assert.IsType<ExchangeStep.Accepted>(await _plain.Begin().Say(message));
        Assert.Equal(
            ("User:alice", null, 0), (accepted.Principal.ToString(), accepted.ValidUntil, accepted.Bytes.Length));
    }

    [Fact]
    public async Task An_unknown_user_is_refused_with_the_words_of_a_wrong_password()
    {
        var wrong = Assert.IsType<ExchangeStep.Rejected>(await _plain.Begin().Say("\0alice\0other"));
        var unknown = Assert.IsType<ExchangeStep.Rejected>(await _plain.Begin().Say("\0carol\0other"));
        Assert.Equal(wrong.Response, unknown.Response);
        Assert.Contains("carol", unknown.Reason);
        Assert.DoesNotContain("other", unknown.Reason);
    }

    [Theory]
    [InlineData("")]
    [InlineData("alice")]
    [InlineData("\0alice")]
    [InlineData("\0alice\0")]
    [InlineData("\0\0pässword")]
    [InlineData("\0alice\0pässword\0")]
    [InlineData("bob\0alice\0pässword")]
    public async Task Anything_else_is_refused(string message) =>
        Assert.IsType<ExchangeStep.Rejected>(await _plain.Begin().Say(message));

    [Fact]
    public async Task A_broker_logs_in_for_a_service_and_a_user_for_nothing_but_itself()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("alice", "secret")]),
            new ServiceLogins((user, _) => user.Name == "broker"));
        Assert.Equal(
            "Service:rest-proxy",
            Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().Say("Service:rest-proxy\0broker\0secret"))
                .Principal.ToString());
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("Service:rest-proxy\0broker\0wrong"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("Service:rest-proxy\0alice\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("User:alice\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("alice\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("From:10.0.0.1/User:alice\0broker\0secret"));
    }

    [Fact]
    public async Task Only_a_broker_that_speaks_for_users_says_from_where_they_ask()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("alice", "secret")]),
            new ServiceLogins((user, _) => user.Name == "broker", (user, _) => user.Name == "broker"));
        var accepted = Assert.IsType<ExchangeStep.Accepted>(
            await plain.Begin().Say("From:fe80::1%eth0/User:a/b\0broker\0secret"));
        Assert.Equal(("User:a/b", "fe80::1%eth0"), (accepted.Principal.ToString(), accepted.Host));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("From:10.0.0.1/User:alice\0alice\0secret"));
    }

    /// <summary>The Connect service is often a super user, while the broker's login may not be one.</summary>
    [Fact]
    public async Task Nobody_becomes_a_super_user_by_acting_as_a_service()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("admin", "secret")]),
            new ServiceLogins(
                (_, _) => true, (principal, _) => principal.ToString() is "Service:connect" or "User:admin"));
        Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().Say("Service:metrics\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("Service:connect\0broker\0secret"));
        Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().Say("Service:connect\0admin\0secret"));
    }

    /// <summary>ACLs can depend on the host, so claiming another host could give a service more permissions.</summary>
    [Fact]
    public async Task A_service_does_not_say_from_where_it_asks()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret")]),
            new ServiceLogins(
                (_, _) => true,
                (principal, origin) => principal.ToString() == "Service:connect" && origin.Host == "10.0.0.1"));
        Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().Say("Service:connect\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().Say("From:10.0.0.1/Service:connect\0broker\0secret"));
    }

    [Fact]
    public async Task Bytes_that_are_no_text_are_refused() =>
        Assert.IsType<ExchangeStep.Rejected>(
            await _plain.Begin().NextAsync(new byte[] { 0, 0xff, 0, 0xff }, CancellationToken.None));

    [Fact]
    public async Task A_login_is_over_after_its_message()
    {
        var exchange = _plain.Begin();
        await exchange.Say("\0alice\0wrong");
        Assert.IsType<ExchangeStep.Rejected>(await exchange.Say("\0alice\0pässword"));
    }

    [Fact]
    public async Task The_log_stays_one_line_whatever_name_a_client_makes_up()
    {
        var rejected = Assert.IsType<ExchangeStep.Rejected>(
            await _plain.Begin().Say("\0al\nice" + new string('x', 10_000) + "\0x"));
        Assert.DoesNotContain('\n', rejected.Reason);
        Assert.InRange(rejected.Reason.Length, 1, 200);
    }
}
