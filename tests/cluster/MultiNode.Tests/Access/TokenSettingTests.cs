using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Node;
using Milena.Security;
using Milena.Security.Tokens;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Which tokens a node accepts by its settings, and which settings it needs.</summary>
public sealed class TokenSettingTests : IDisposable
{
    private const string Keys = "sasl.oauthbearer.jwks.endpoint.url=";
    private const string Issuer = "sasl.oauthbearer.expected.issuer=";
    private const string Audience = "sasl.oauthbearer.expected.audience=";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-tokens-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(Keys, Issuer + "*", Audience + "*")]
    [InlineData(Issuer, Keys + "file:///keys", Audience + "milena")]
    [InlineData(Audience, Keys + "file:///keys", Issuer + "shop")]
    [InlineData(Issuer + Audience, Keys + "file:///keys", Issuer, Audience)]
    [InlineData(Keys + Issuer + Audience)]
    public void A_missing_setting_is_refused_with_the_line_to_add(string missing, params string[] settings)
    {
        var error = Assert.Throws<FormatException>(() => CreateValidator(settings));

        var lines = error.Message.Split('\n').Skip(1);
        Assert.Equal(missing, string.Concat(lines.Select(line => line[..(line.IndexOf('=') + 1)])));
    }

    [Theory]
    [InlineData("shop", "milena,canteen", null)]
    [InlineData("shop", "milena", "(aud)")]
    [InlineData("other", "canteen", "(iss)")]
    [InlineData("*", "milena", "(aud)")]
    [InlineData("other", "*", "(iss)")]
    [InlineData("*", "*", null)]
    public Task An_asterisk_turns_off_only_its_own_check(string issuer, string audience, string? reason) =>
        AssertResultAsync(
            reason, """ "sub":"alice","iss":"shop","aud":"canteen" """, Issuer + issuer, Audience + audience);

    [Theory]
    [InlineData("sub", """ "sub":"alice" """, null)]
    [InlineData("sub", """ "sub":"node" """, "own users")]
    [InlineData("sub", """ "sub":"ANONYMOUS" """, "own users")]
    [InlineData("email", """ "email":"a@example.com","email_verified":true """, null)]
    [InlineData("email", """ "email":"a@example.com","email_verified":"true" """, null)]
    [InlineData("email", """ "email":"a@example.com","email_verified":false """, "email_verified")]
    [InlineData("email", """ "email":"a@example.com" """, "email_verified")]
    public Task A_token_with_a_local_name_or_an_unverified_address_is_rejected(
        string claim, string claims, string? reason) =>
        AssertResultAsync(
            reason,
            claims,
            Issuer + "*",
            Audience + "*",
            $"sasl.oauthbearer.sub.claim.name={claim}",
            "sasl.jaas.config=PlainLoginModule required user_node=secret;");

    /// <param name="reason">A part of the rejection; null if the token is to be accepted.</param>
    private async Task AssertResultAsync(string? reason, string claims, params string[] settings)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var point = key.ExportParameters(includePrivateParameters: false).Q;
        var x = Base64Url.EncodeToString(point.X);
        var y = Base64Url.EncodeToString(point.Y);
        var file = Path.Combine(_folder.FullName, "keys.json");
        await File.WriteAllTextAsync(file, $$"""{"keys":[{"kty":"EC","crv":"P-256","x":"{{x}}","y":"{{y}}"}]}""");
        var payload = Encoding.UTF8.GetBytes($$"""{{{claims}},"exp":9999999999}""");
        var signed = $"{Base64Url.EncodeToString("""{"alg":"ES256"}"""u8)}.{Base64Url.EncodeToString(payload)}";
        var signature = key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);

        var result = await CreateValidator([.. settings, Keys + new Uri(file).AbsoluteUri])
            .ValidateAsync($"{signed}.{Base64Url.EncodeToString(signature)}", CancellationToken.None);

        Assert.Equal(reason is null, result.Principal is not null);
        Assert.Contains(reason ?? "", result.Wrong ?? "", StringComparison.Ordinal);
    }

    private ITokens CreateValidator(string[] settings)
    {
        string[] arguments = ["--data", _folder.FullName, .. settings.SelectMany(setting => new[] { "--set", setting })];
        var kafka = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []).Kafka;
        // The clock stands still, so that a slow read of the keys does not time out.
        var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch);
        var logins = new LoginMechanisms(new MetadataStore(), AllowAllAuthorizer.Instance, time, NullLogger.Instance)
        {
            Settings = kafka,
        };
        return logins.CreateTokenValidator(kafka.Find);
    }
}
