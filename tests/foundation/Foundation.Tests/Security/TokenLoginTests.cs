using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Milena.Security;
using Milena.Security.Authentication;
using Milena.Security.Tokens;

namespace Milena.Foundation.Tests.Security;

public sealed class TokenLoginTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly string Expiry = Now.AddHours(1).ToUnixTimeSeconds().ToString(null, null);

    // Made once: a key takes longer than all else here.
    private static readonly RSA Rsa = RSA.Create(2048);
    private static readonly RSA AnotherRsa = RSA.Create(2048);
    private static readonly ECDsa Curve = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private readonly FakeTimeProvider _clock = new(Now);
    private readonly List<Exception> _failures = [];
    private Func<string> _issuer;
    private int _reads;

    public TokenLoginTests() =>
        _issuer = () => $$"""{"keys":[{{RsaKey("rsa")}},{{CurveKey("curve")}},{"kty":"oct","k":"AAAA"}]}""";

    [Fact]
    public async Task A_token_makes_its_subject_known_until_it_expires()
    {
        var token = Sign("rsa", "RS256", $$"""{"sub":"alice","exp":{{Expiry}},"scope":"kafka other"}""");
        var accepted = Assert.IsType<ExchangeStep.Accepted>(
            await LogIn(
                CreateSignedTokenValidator(new TokenRules { Scopes = ["kafka"], ClockSkew = TimeSpan.Zero }), token));
        Assert.Equal(
            ("User:alice", (DateTimeOffset?)Now.AddHours(1)), (accepted.Principal.ToString(), accepted.ValidUntil));
    }

    [Theory]
    [InlineData("\x22\\ud800\x22")]
    [InlineData("\x22\u009e\x22")]
    public async Task A_token_whose_texts_are_no_unicode_is_refused(string name)
    {
        static string Part(string json) => Base64Url.EncodeToString(Encoding.Latin1.GetBytes(json));
        var token = $"{Part($$"""{"alg":"none","kid":{{name}}}""")}.{Part($$"""{"sub":{{name}},"exp":{{Expiry}}}""")}.";
        Assert.IsType<ExchangeStep.Rejected>(await LogIn(CreateSignedTokenValidator(new TokenRules()), token));

        var tokens = TestIssuer.CreateValidator(new TokenRules { GroupsClaim = "realm.roles" });
        foreach (var claims in new[] { $"\"sub\":{name}", $$""" "sub":"alice","realm":{"roles":[{{name}}]} """ })
        {
            var signed = TestIssuer.Sign(Encoding.Latin1.GetBytes($$"""{"exp":4000000000,{{claims}}}"""));
            Assert.IsType<ExchangeStep.Rejected>(await LogIn(tokens, signed));
        }
    }

    [Theory]
    [InlineData("rsa", "RS256")]
    [InlineData("rsa", "PS512")]
    [InlineData("curve", "ES256")]
    public async Task A_token_that_its_issuer_has_signed_is_accepted(string key, string algorithm)
    {
        var claims = $$"""{"sub":"alice","iss":"https://issuer","aud":["kafka","x"],"exp":{{Expiry}}}""";
        var tokens = CreateSignedTokenValidator(new TokenRules { Issuer = "https://issuer", Audiences = ["kafka"] });
        Assert.IsType<ExchangeStep.Accepted>(await LogIn(tokens, Sign(key, algorithm, claims)));
        Assert.IsType<ExchangeStep.Accepted>(await LogIn(tokens, Sign(key, algorithm, claims)));
        Assert.Equal(1, _reads);
    }

    [Theory]
    [InlineData("""{"sub":"alice","iss":"https://issuer","aud":"kafka"}""", "exp")]
    [InlineData("""{"sub":"alice","iss":"https://issuer","aud":"kafka","exp":"soon"}""", "exp")]
    [InlineData("""{"sub":"alice","iss":"https://issuer","aud":"kafka","exp":1e300}""", "exp")]
    [InlineData("""{"sub":"alice","iss":"https://issuer","aud":"kafka","exp":1700000000}""", "expired")]
    [InlineData(
        """{"sub":"alice","iss":"https://issuer","aud":"kafka","exp":4000000000,"nbf":3000000000}""", "valid from")]
    [InlineData("""{"sub":"alice","iss":"https://another","aud":"kafka","exp":4000000000}""", "iss")]
    [InlineData("""{"sub":"alice","iss":"https://issuer","aud":"other","exp":4000000000}""", "aud")]
    [InlineData("""{"sub":"alice","iss":"https://issuer","exp":4000000000}""", "aud")]
    [InlineData("""{"sub":7,"iss":"https://issuer","aud":"kafka","exp":4000000000}""", "sub")]
    public async Task A_signed_token_with_wrong_claims_is_refused_with_the_reason(string claims, string reason)
    {
        var rejected = Assert.IsType<ExchangeStep.Rejected>(
            await LogIn(
                CreateSignedTokenValidator(new TokenRules { Issuer = "https://issuer", Audiences = ["kafka"] }),
                Sign("rsa", "RS256", claims)));
        Assert.Contains(reason, rejected.Response);
    }

    [Fact]
    public async Task A_token_with_a_forged_or_missing_signature_is_refused()
    {
        var claims = $$"""{"sub":"alice","exp":{{Expiry}}}""";
        var good = Sign("rsa", "RS256", claims);
        var other = good.Split('.') is [var header, _, var signature]
            ? $"{header}.{EncodeBase64Url($$"""{"sub":"admin","exp":{{Expiry}}}""")}.{signature}"
            : "";
        string[] forged =
        [
            other, $"{EncodeBase64Url("""{"alg":"none"}""")}.{EncodeBase64Url(claims)}.",
            good[..good.LastIndexOf('.')] + ".", good[..^4], $"{good}.AAAA.AAAA",
            Sign("curve", "RS256", claims),
            Sign("rsa", "RS256", claims, AnotherRsa), Sign("rsa", "HS256", claims), "a.b.c", "..", "x",
        ];
        foreach (var token in forged)
        {
            Assert.IsType<ExchangeStep.Rejected>(await LogIn(CreateSignedTokenValidator(new TokenRules()), token));
        }
    }

    [Theory]
    [InlineData("""{"alg":"RS256","kid":"rsa"}""", true)]
    [InlineData("""{"alg":"RS256","kid":"rsa","crit":["x"],"x":1}""", false)]
    [InlineData("""{"alg":"RS256","kid":"rsa","crit":null}""", false)]
    [InlineData("""{"alg":"RS256"}""", true)]
    [InlineData("""{"alg":"RS256","kid":"with-certificate"}""", true)]
    [InlineData("""{"alg":"RS256","kid":"for-encryption"}""", false)]
    [InlineData("""{"alg":"RS256","kid":"short"}""", false)]
    [InlineData("""{"alg":"RS256","kid":"for-PS512"}""", false)]
    [InlineData("""{"alg":"ES384","kid":"curve"}""", false)]
    public async Task A_true_signature_counts_only_with_a_strong_key_for_its_algorithm_and_no_critical_extension(
        string header, bool isAccepted)
    {
        using var weak = RSA.Create(1024);
        string[] keys =
            [
                """{"kty":"RSA","n":5}""",
                RsaKey("rsa"),
                RsaKey("short", weak),
                """{"alg":"PS512",""" + RsaKey("for-PS512")[1..],
                """{"x5c":["AAAA"],""" + RsaKey("with-certificate")[1..],
                RsaKey("for-encryption").Replace("\"sig\"", "\"enc\"", StringComparison.Ordinal),
                """{"kty":"RSA","n":"!","e":"AQAB"}""",
                """{"kty":"OKP","crv":"Ed25519","x":"AAAA"}""",
                "7",
                CurveKey("curve"),
            ];
        _issuer = () => $$"""{"keys":[{{string.Join(',', keys)}}]}""";
        var signed = $"{EncodeBase64Url(header)}.{EncodeBase64Url("""{"sub":"alice","exp":4000000000}""")}";
        var data = Encoding.ASCII.GetBytes(signed);
        var rsa = header.Contains("short") ? weak : Rsa;
        var signature = header.Contains("ES384")
            ? Curve.SignData(data, HashAlgorithmName.SHA384)
            : rsa.SignData(data, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);

        var step = await LogIn(
            CreateSignedTokenValidator(new TokenRules()), $"{signed}.{Base64Url.EncodeToString(signature)}");

        Assert.Equal(isAccepted, step is ExchangeStep.Accepted);
    }

    [Fact]
    public async Task New_keys_are_read_when_a_token_names_one_and_not_more_often_than_the_pause_allows()
    {
        var tokens = CreateSignedTokenValidator(new TokenRules());
        var claims = $$"""{"sub":"alice","exp":{{Expiry}}}""";
        await LogIn(tokens, Sign("rsa", "RS256", claims));
        for (var attempt = 0; attempt < 5; attempt++)
        {
            Assert.IsType<ExchangeStep.Rejected>(await LogIn(tokens, Sign("new", "RS256", claims)));
        }

        Assert.Equal(1, _reads);
        _issuer = () => $$"""{"keys":[{{RsaKey("new")}}]}""";
        _clock.Advance(TimeSpan.FromSeconds(11));
        Assert.IsType<ExchangeStep.Accepted>(await LogIn(tokens, Sign("new", "RS256", claims)));
    }

    [Fact]
    public async Task Known_keys_stay_in_force_while_the_issuer_is_away()
    {
        var tokens = CreateSignedTokenValidator(new TokenRules());
        var claims = """{"sub":"alice","exp":4000000000}""";
        await LogIn(tokens, Sign("rsa", "RS256", claims));
        _issuer = () => throw new HttpRequestException("unreachable");
        _clock.Advance(TimeSpan.FromHours(2));
        Assert.IsType<ExchangeStep.Accepted>(await LogIn(tokens, Sign("rsa", "RS256", claims)));
        Assert.Equal("unreachable", Assert.Single(_failures).Message);
    }

    [Fact]
    public async Task A_token_that_expires_at_the_end_of_the_calendar_is_accepted()
    {
        var token = Sign("rsa", "RS256", """{"sub":"alice","exp":253402300799}""");
        Assert.IsType<ExchangeStep.Accepted>(await LogIn(CreateSignedTokenValidator(new TokenRules()), token));
    }

    [Theory]
    [InlineData("")]
    [InlineData("n,,")]
    [InlineData("n,,\u0001auth=Bearer \u0001\u0001")]
    [InlineData("n,,\u0001auth=Basic abc\u0001\u0001")]
    [InlineData("n,,\u0001auth=Bearer abc\u0001")]
    [InlineData("n,,\u0001auth=Bearer abc\u0001auth=Bearer abc\u0001\u0001")]
    public async Task A_message_of_another_form_is_refused(string message) =>
        Assert.Contains(
            "malformed",
            Assert.IsType<ExchangeStep.Rejected>(
                await new OAuthBearerMechanism(CreateSignedTokenValidator(new TokenRules()))
                    .Begin()
                    .SendTextAsync(message)).Reason);

    private SignedTokens CreateSignedTokenValidator(TokenRules rules) => new(
        new JsonWebKeys(
            _ =>
            {
                _reads++;
                return Task.FromResult(_issuer());
            },
            _failures.Add,
            TimeSpan.FromHours(1),
            TimeSpan.FromSeconds(10),
            _clock),
        rules,
        _clock);

    private static async Task<ExchangeStep> LogIn(ITokens tokens, string token) =>
        await new OAuthBearerMechanism(tokens).Begin().SendTextAsync($"n,,\u0001auth=Bearer {token}\u0001\u0001");

    private static string Sign(string key, string algorithm, string claims, RSA? another = null)
    {
        var signed = $"{EncodeBase64Url($$"""{"alg":"{{algorithm}}","kid":"{{key}}"}""")}.{EncodeBase64Url(claims)}";
        var data = Encoding.ASCII.GetBytes(signed);
        var signature = algorithm switch
        {
            "ES256" => Curve.SignData(data, HashAlgorithmName.SHA256),
            "PS512" => Rsa.SignData(data, HashAlgorithmName.SHA512, RSASignaturePadding.Pss),
            _ => (another ?? Rsa).SignData(data, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
        };
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }

    private static string RsaKey(string id, RSA? another = null)
    {
        var key = (another ?? Rsa).ExportParameters(includePrivateParameters: false);
        return $$"""{"kty":"RSA","kid":"{{id}}","use":"sig","n":"{{Base64Url.EncodeToString(key.Modulus)}}","e":"{{Base64Url.EncodeToString(key.Exponent)}}"}""";
    }

    private static string CurveKey(string id)
    {
        var key = Curve.ExportParameters(includePrivateParameters: false);
        return $$"""{"kty":"EC","crv":"P-256","kid":"{{id}}","x":"{{Base64Url.EncodeToString(key.Q.X)}}","y":"{{Base64Url.EncodeToString(key.Q.Y)}}"}""";
    }

    private static string EncodeBase64Url(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
}
