using System.Text;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Authentication;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class DelegationTokenTests
{
    private const long Day = 86_400_000;

    private static readonly CreateDelegationTokenRequest Request = new()
    {
        OwnerPrincipalType = "User",
        OwnerPrincipalName = "alice",
        Renewers =
        [
            new() { PrincipalType = "User", PrincipalName = "admin" },
            new() { PrincipalType = "User", PrincipalName = "bob" },
        ],
        MaxLifetimeMs = 2 * Day,
    };

    private MetadataImage _image = Images.Of(CreateBrokerWithKey(1));

    [Fact]
    public void Creating_a_token_requires_token_support_on_every_broker()
    {
        var rejected = TokenDecisions.Create(
            Images.Of(CreateBrokerWithKey(1), Images.Broker(2)), Request, CreateContextAt(0));
        Assert.Equal(
            ErrorCode.DelegationTokenAuthDisabled, ((CreateDelegationTokenResponse)rejected.Response).ErrorCode);
        Assert.Empty(rejected.Records);
    }

    [Fact]
    public void A_token_can_be_renewed_up_to_its_max_lifetime_survives_a_snapshot_and_expires()
    {
        var created = ApplyDecision<CreateDelegationTokenResponse>(
            TokenDecisions.Create(_image, Request, CreateContextAt(0)));
        var id = Encoding.UTF8.GetBytes(created.TokenId);
        Assert.Equal((Day, 2 * Day), (created.ExpiryTimestampMs, created.MaxTimestampMs));
        Assert.Equal((ErrorCode.None, Day + 5), Renew(at: 5, long.MaxValue));
        Assert.Equal((ErrorCode.None, 2 * Day), Renew(at: Day + 4, -1));
        var shortened = TokenDecisions.Expire(
            _image, new() { Hmac = id, ExpiryTimePeriodMs = 10 }, CreateContextAt(Day + 10));
        Assert.Equal(Day + 20, ApplyDecision<ExpireDelegationTokenResponse>(shortened).ExpiryTimestampMs);

        var restored = Images.Of([.. ImageRecords.Of(_image)]).Access.Tokens[created.TokenId];
        Assert.Equal(
            ("User:alice", "User:admin", "User:bob", Day + 20, 2 * Day),
            (restored.Owner, restored.Requester, Assert.Single(restored.Renewers), restored.ExpiryMs, restored.MaxMs));

        Assert.Empty(TokenDecisions.Sweep(_image, CreateContextAt(Day + 19)));
        Assert.Equal(ErrorCode.DelegationTokenExpired, Renew(at: Day + 20, -1).Error);
        _image = _image.Apply([.. TokenDecisions.Sweep(_image, CreateContextAt(Day + 20))]);
        Assert.Equal(ErrorCode.DelegationTokenNotFound, Renew(at: Day + 20, -1).Error);

        (ErrorCode Error, long ExpiryMs) Renew(long at, long periodMs)
        {
            var response = ApplyDecision<RenewDelegationTokenResponse>(
                TokenDecisions.Renew(_image, new() { Hmac = id, RenewPeriodMs = periodMs }, CreateContextAt(at)));
            return (response.ErrorCode, response.ExpiryTimestampMs);
        }
    }

    [Theory]
    [InlineData("alice", 0)]
    [InlineData("admin", 0)]
    [InlineData("bob", 0)]
    [InlineData("carol", 1)]
    public void A_token_ends_with_the_last_password_of_its_owner_requester_or_renewer(string user, int left)
    {
        var context = CreateContextAt(0);
        _image = _image.Apply(
            [.. ScramHashes.All.Select(hash => AccessRecords.Of(user, hash, ScramCredential.Of(hash, "secret")))]);
        ApplyDecision<CreateDelegationTokenResponse>(TokenDecisions.Create(_image, Request, context));

        DeletePassword(ScramHash.Sha256);
        Assert.Single(_image.Access.Tokens);
        DeletePassword(ScramHash.Sha512);
        Assert.Equal(left, _image.Access.Tokens.Count);

        void DeletePassword(ScramHash hash) => ApplyDecision<AlterUserScramCredentialsResponse>(
            AlterUserScramCredentialsDecision.Decide(
                _image, new() { Deletions = [new() { Name = user, Mechanism = (sbyte)hash }] }));
    }

    private static ControllerContext CreateContextAt(long nowMs) =>
        new(StaticSettings.Defaults, new Random(1), Guid.NewGuid) { Time = TestClock.Create(nowMs) };

    private static RegisterBrokerRecord CreateBrokerWithKey(int id)
    {
        var broker = Images.Broker(id);
        broker.Features = [new() { Name = TokenDecisions.Feature, MaxSupportedVersion = 1 }];
        return broker;
    }

    private T ApplyDecision<T>(Decision decision)
    {
        _image = _image.Apply([.. decision.Records]);
        return (T)decision.Response;
    }
}
