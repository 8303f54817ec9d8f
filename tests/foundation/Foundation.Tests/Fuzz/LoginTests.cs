using System.Buffers.Text;
using System.Text;
using Milena.Foundation.Tests.Security;
using Milena.Security.Authentication;
using Milena.Security.Tokens;
using Milena.Support;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>What a client sends before it is known, in every mechanism: valid, damaged and random messages.</summary>
[Trait("Set", "Full")]
public sealed class LoginTests(Xunit.Abstractions.ITestOutputHelper output)
{
    private const int CasesPerRun = 100;

    // A message is turned into text, split and decoded: some copies of it, and what a rejection quotes.
    private const int AllocatedAtLeast = 32 * 1024;
    private const int AllocatedPerByte = 64;

    private const string Claims =
        """{"sub":"alice","iss":"i","aud":["a","b"],"exp":4000000000,"nbf":1e9,"scope":"a b","realm":{"roles":["r"]}}""";

    private static readonly ScramCredential Credential = ScramCredential.Of(ScramHash.Sha256, "secret");

    private static readonly IMechanism[] Mechanisms =
    [
        new PlainMechanism(new ConfiguredPasswords([new("alice", "secret")])),
        new ScramMechanism(new ScramUsers(ScramHash.Sha256, new OneUser())),
        new OAuthBearerMechanism(TestIssuer.CreateValidator(new TokenRules())),
    ];

    private static readonly string[] Messages =
    [
        "\0alice\0secret",
        "n,,n=alice,r=fyko+d2lbbFgONRv9qkxdawL",
        "c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=",
        $"n,,\u0001auth=Bearer {Token("""{"alg":"none"}""")}.{Token("""{"sub":"alice","exp":4000000000,"scope":["a","b"]}""")}.\u0001\u0001",
        $"n,,\u0001auth=Bearer {TestIssuer.Sign(Claims)}\u0001\u0001",
        $"n,a=alice,\u0001auth=Bearer {Token("""{"alg":"RS256","kid":"1"}""")}.{Token("""{"sub":"alice","exp":1e9}""")}.AAAA\u0001extension=value\u0001\u0001",
    ];

    [Fact]
    public void Whatever_a_client_sends_to_log_in_is_served_in_bounded_memory()
    {
        output.WriteLine($"FUZZ_SEED={Fuzzing.Seed} FUZZ_COUNT={Fuzzing.Count}");
        Fuzzing.RunCases("login", CasesPerRun * Fuzzing.Count, random =>
        {
            var mechanism = Mechanisms[random.Next(Mechanisms.Length)];
            byte[][] messages = [RandomMessage(random), RandomMessage(random), RandomMessage(random)];
            ExchangeStep[] responses = [];
            var allocated = Allocation.Of(
                () => responses = Respond(mechanism, messages), messages.Sum(GetAllocationLimit));
            if (allocated > messages.Sum(GetAllocationLimit))
            {
                Assert.Fail(
                    $"{allocated} bytes allocated for {string.Join(' ', messages.Select(Convert.ToHexString))}");
            }

            foreach (var (message, response) in messages.Zip(responses))
            {
                if (response is ExchangeStep.Rejected rejected)
                {
                    Assert.DoesNotContain(rejected.Reason, char.IsControl);
                    Assert.InRange(rejected.Reason.Length, 1, 1000);
                    Assert.InRange(rejected.Response.Length, 1, 1000);
                }
                else if (response is ExchangeStep.Accepted accepted)
                {
                    // Nothing but the whole password, or a signed token, lets a client in.
                    Assert.True(
                        accepted.ValidUntil is not null
                            || Encoding.UTF8.GetString(message).EndsWith("alice\0secret", StringComparison.Ordinal));
                }
            }
        });
    }

    [Fact]
    public void Signed_claims_that_are_damaged_are_accepted_or_refused_without_an_exception()
    {
        var tokens = TestIssuer.CreateValidator(
            new TokenRules { Issuer = "i", Audiences = ["a"], Scopes = ["b"], GroupsClaim = "realm.roles" });
        Fuzzing.RunCases("claims", 20 * Fuzzing.Count, random =>
        {
            var token = TestIssuer.Sign(Damage.Apply(Encoding.UTF8.GetBytes(Claims), [], random));
            var result = tokens.ValidateAsync(token, CancellationToken.None).AsTask().GetAwaiter().GetResult();
            Assert.NotEqual(result.Principal is null, result.Wrong is null);
        });
    }

    [Fact]
    public void Keys_of_an_issuer_that_are_damaged_are_refused_or_left_out()
    {
        var keys = Encoding.UTF8.GetBytes(
            """{"keys":[{"kty":"EC","crv":"P-256","x":"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU","y":"x0FA7KcWkbH8dHAMvOWfKzCDyVHP_zxvGGqU8z1yZgM","kid":"1"}]}""");
        Fuzzing.RunCases("keys", 20 * Fuzzing.Count, random =>
        {
            try
            {
                var set = SigningKey.ReadSet(Encoding.UTF8.GetString(Damage.Apply(keys, [], random)));
                Assert.All(set, key => Assert.Equal(["ES256"], key.Algorithms));
            }
            catch (FormatException e)
            {
                Assert.NotEmpty(e.Message);
            }
        });
    }

    private static ExchangeStep[] Respond(IMechanism mechanism, byte[][] messages)
    {
        var exchange = mechanism.Begin(new ClientOrigin("CLIENTS", "127.0.0.1"));
        return
        [
            .. messages.Select(
                message => exchange.NextAsync(message, CancellationToken.None).AsTask().GetAwaiter().GetResult()),
        ];
    }

    private static long GetAllocationLimit(byte[] message) =>
        AllocatedAtLeast + ((long)AllocatedPerByte * message.Length);

    private static byte[] RandomMessage(Random random)
    {
        var message = Encoding.UTF8.GetBytes(Messages[random.Next(Messages.Length)]);
        return random.Next(4) switch
        {
            0 => message,
            1 => Padded(message, (byte)random.Next(256), random.Next(100_000)),
            _ => Damage.Apply(message, [], random),
        };
    }

    private static byte[] Padded(byte[] message, byte padding, int count)
    {
        var padded = new byte[message.Length + count];
        Array.Fill(padded, padding);
        message.CopyTo(padded, 0);
        return padded;
    }

    private static string Token(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));

    private sealed class OneUser : IScramCredentials
    {
        public ScramCredential? First => Credential;

        public ScramCredential? Find(string user) => user == "alice" ? Credential : null;
    }
}
