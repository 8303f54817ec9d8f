using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

/// <summary>
/// A SASL/PLAIN message is the identity to act as (optional), the user and the password, separated by \0.
/// </summary>
public class PlainLoginTests
{
    private readonly PlainMechanism _plain =
        new(new ConfiguredPasswords([new("alice", "pässword"), new("bob", "other")]));

    [Theory]
    [InlineData("\0alice\0pässword")]
    [InlineData("alice\0alice\0pässword")]
    public async Task A_correct_password_is_accepted(string message)
    {
        var accepted = Assert.IsType<ExchangeStep.Accepted>(await _plain.Begin().SendTextAsync(message));
        Assert.Equal(
            ("User:alice", null, 0), (accepted.Principal.ToString(), accepted.ValidUntil, accepted.Bytes.Length));
    }

    [Fact]
    public async Task An_unknown_user_gets_the_same_response_as_a_wrong_password()
    {
        var wrong = Assert.IsType<ExchangeStep.Rejected>(await _plain.Begin().SendTextAsync("\0alice\0other"));
        var unknown = Assert.IsType<ExchangeStep.Rejected>(await _plain.Begin().SendTextAsync("\0carol\0other"));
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
    public async Task A_malformed_message_or_foreign_authorization_id_is_rejected(string message) =>
        Assert.IsType<ExchangeStep.Rejected>(await _plain.Begin().SendTextAsync(message));

    [Fact]
    public async Task Only_a_broker_may_act_as_a_service()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("alice", "secret")]),
            new ServiceLogins((user, _) => user.Name == "broker"));
        Assert.Equal(
            "Service:rest-proxy",
            Assert.IsType<ExchangeStep.Accepted>(
                await plain.Begin().SendTextAsync("Service:rest-proxy\0broker\0secret"))
                .Principal.ToString());
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync("Service:rest-proxy\0broker\0wrong"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync("Service:rest-proxy\0alice\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync("User:alice\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync("alice\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(
            await plain.Begin().SendTextAsync("From:10.0.0.1/User:alice\0broker\0secret"));
    }

    [Fact]
    public async Task Only_a_broker_allowed_to_act_as_users_may_forward_the_client_host()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("alice", "secret")]),
            new ServiceLogins((user, _) => user.Name == "broker", (user, _) => user.Name == "broker"));
        var accepted = Assert.IsType<ExchangeStep.Accepted>(
            await plain.Begin().SendTextAsync("From:fe80::1%eth0/User:a/b\0broker\0secret"));
        Assert.Equal(("User:a/b", "fe80::1%eth0"), (accepted.Principal.ToString(), accepted.Host));
        Assert.IsType<ExchangeStep.Rejected>(
            await plain.Begin().SendTextAsync("From:10.0.0.1/User:alice\0alice\0secret"));
    }

    /// <summary>The Connect service is often a super user, while the broker's login may not be one.</summary>
    [Fact]
    public async Task Acting_as_a_super_user_service_requires_a_super_user()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret"), new("admin", "secret")]),
            new ServiceLogins(
                (_, _) => true, (principal, _) => principal.ToString() is "Service:connect" or "User:admin"));
        Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().SendTextAsync("Service:metrics\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(await plain.Begin().SendTextAsync("Service:connect\0broker\0secret"));
        Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().SendTextAsync("Service:connect\0admin\0secret"));
    }

    /// <summary>ACLs can depend on the host, so claiming another host could give a service more permissions.</summary>
    [Fact]
    public async Task A_service_login_cannot_claim_another_host()
    {
        var plain = new PlainMechanism(
            new ConfiguredPasswords([new("broker", "secret")]),
            new ServiceLogins(
                (_, _) => true,
                (principal, origin) => principal.ToString() == "Service:connect" && origin.Host == "10.0.0.1"));
        Assert.IsType<ExchangeStep.Accepted>(await plain.Begin().SendTextAsync("Service:connect\0broker\0secret"));
        Assert.IsType<ExchangeStep.Rejected>(
            await plain.Begin().SendTextAsync("From:10.0.0.1/Service:connect\0broker\0secret"));
    }

    [Fact]
    public async Task Invalid_utf8_is_rejected() =>
        Assert.IsType<ExchangeStep.Rejected>(
            await _plain.Begin().NextAsync(new byte[] { 0, 0xff, 0, 0xff }, CancellationToken.None));

    [Fact]
    public async Task An_exchange_allows_only_one_attempt()
    {
        var exchange = _plain.Begin();
        await exchange.SendTextAsync("\0alice\0wrong");
        Assert.IsType<ExchangeStep.Rejected>(await exchange.SendTextAsync("\0alice\0pässword"));
    }

    [Fact]
    public async Task The_logged_reason_is_one_short_line_for_any_user_name()
    {
        var rejected = Assert.IsType<ExchangeStep.Rejected>(
            await _plain.Begin().SendTextAsync("\0al\nice" + new string('x', 10_000) + "\0x"));
        Assert.DoesNotContain('\n', rejected.Reason);
        Assert.InRange(rejected.Reason.Length, 1, 200);
    }
}
