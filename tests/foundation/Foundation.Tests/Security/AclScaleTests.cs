using System.Diagnostics;
using Milena.Security;
using Milena.Security.Authentication;
using Milena.Security.Rules;
using Xunit.Abstractions;

namespace Milena.Foundation.Tests.Security;

/// <summary>
/// Prints how long authorization decisions and logins take. The documentation's figures come from here.
/// </summary>
public class AclScaleTests(ITestOutputHelper output)
{
    private const int RuleCount = 10_000;
    private const int RequestCount = 50_000;

    [Theory]
    [InlineData("a thousand users with ten prefixes each", 1000)]
    [InlineData("one user with all prefixes", 1)]
    public void Measure_authorization_with_ten_thousand_ACLs(string what, int users)
    {
        var rules = Enumerable.Range(0, RuleCount).ToDictionary(_ => Guid.NewGuid(), number => new AccessRule(
            ResourceType.Topic, $"team-{number}.", RulePattern.Prefixed, $"User:user-{number % users}", AccessRule.Any,
            Operation.Read,
            RulePermission.Allow));
        var authorizer = new RuleAuthorizer(() => rules, ["User:admin"], allowWithoutRule: false);
        var requests = Enumerable.Range(0, RuleCount)
            .Select(
                number =>
                    (User: Principal.User($"user-{number % users}"), Topic: Resource.Topic($"team-{number}.orders")))
            .ToArray();
        var began = Stopwatch.GetTimestamp();
        Assert.True(authorizer.IsAllowed(requests[0].User, "10.0.0.1", Operation.Read, requests[0].Topic));
        output.WriteLine($"{what}: compiled in {Stopwatch.GetElapsedTime(began).TotalMilliseconds:F1} ms");
        var allowed = 0;
        var best = double.MaxValue;
        for (var round = 0; round < 5; round++)
        {
            began = Stopwatch.GetTimestamp();
            for (var number = 0; number < RequestCount; number++)
            {
                var (user, topic) = requests[number % RuleCount];
                allowed += authorizer.IsAllowed(user, "10.0.0.1", Operation.Read, topic) ? 1 : 0;
            }

            best = Math.Min(best, Stopwatch.GetElapsedTime(began).TotalNanoseconds / RequestCount);
        }

        output.WriteLine($"{what}: {best:F0} ns a decision");
        Assert.Equal(5 * RequestCount, allowed);
    }

    [Fact]
    public async Task Measure_the_server_side_of_a_SCRAM_login()
    {
        const int logins = 100;
        var users = new ScramUsers(ScramHash.Sha256, new NoUsers());
        var began = Stopwatch.GetTimestamp();
        for (var login = 0; login < logins; login++)
        {
            var exchange = new ScramMechanism(users).Begin();
            var nonce = Assert.IsType<ExchangeStep.Challenge>(await exchange.SendTextAsync("n,,n=alice,r=abc"))
                .Bytes.Text()
                .Split(',')[0];
            Assert.IsType<ExchangeStep.Rejected>(
                await exchange.SendTextAsync($"c=biws,{nonce},p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="));
        }

        output.WriteLine(
            $"{Stopwatch.GetElapsedTime(began).TotalMicroseconds / logins:F0} µs a login by SCRAM-SHA-256");
    }

    private sealed class NoUsers : IScramCredentials
    {
        public ScramCredential? First => null;

        public ScramCredential? Find(string user) => null;
    }
}
