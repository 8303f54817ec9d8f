using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Milena.Connectors.Http;

/// <summary>Checks that the sender of a request knows the secret. Comparisons take constant time.</summary>
internal static class Signatures
{
    private const string Bearer = "Bearer ";
    private const long MaxUnixSeconds = 253_402_300_799;

    /// <summary>
    /// The maximum age of a Stripe signature. The signature covers a timestamp, so that an intercepted request cannot
    /// be replayed later.
    /// </summary>
    private static readonly TimeSpan MaxStripeSignatureAge = TimeSpan.FromMinutes(5);

    /// <returns>The reason to reject the request; null if it is valid.</returns>
    public static string? FindProblem(
        WebhookSettings settings, IHeaderDictionary headers, byte[] body, DateTimeOffset now) => settings.Proof switch
        {
            WebhookProof.Secret => FindSecretProblem(settings, headers[settings.SecretHeader].ToString()),
            WebhookProof.GitHub => FindGitHubProblem(settings.Secret, headers["X-Hub-Signature-256"].ToString(), body),
            WebhookProof.Stripe =>
                FindStripeProblem(settings.Secret, headers["Stripe-Signature"].ToString(), body, now),
            _ => null,
        };

    private static string? FindSecretProblem(WebhookSettings settings, string value)
    {
        if (settings.SecretHeader.Equals("Authorization", StringComparison.OrdinalIgnoreCase)
            && value.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase))
        {
            value = value[Bearer.Length..];
        }

        // Hashes have equal lengths, so the comparison does not reveal the length of the secret.
        var actualHash = SHA256.HashData(Encoding.UTF8.GetBytes(value));
        var expectedHash = SHA256.HashData(Encoding.UTF8.GetBytes(settings.Secret));
        var isValid = CryptographicOperations.FixedTimeEquals(actualHash, expectedHash);
        return isValid ? null : $"The secret in the header {settings.SecretHeader} is missing or wrong.";
    }

    private static string? FindGitHubProblem(string secret, string header, byte[] body)
    {
        var signature = header.Replace("sha256=", "", StringComparison.Ordinal);
        var isValid = IsValidSignature(secret, body, signature);
        return isValid ? null : "The header X-Hub-Signature-256 is missing or wrong.";
    }

    private static string? FindStripeProblem(string secret, string header, byte[] body, DateTimeOffset now)
    {
        var parts = header.Split(',').Select(part => part.Split('=', 2)).Where(part => part.Length == 2)
            .Select(part => (Name: part[0].Trim(), Value: part[1])).ToList();
        var time = parts.FirstOrDefault(part => part.Name == "t").Value;
        if (!long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            || seconds > MaxUnixSeconds)
        {
            return "The header Stripe-Signature is missing or wrong.";
        }

        // While a secret is being rotated, the header has one signature for each of the two secrets.
        if (!parts.Any(
            part => part.Name == "v1"
                && IsValidSignature(secret, [.. Encoding.UTF8.GetBytes($"{time}."), .. body], part.Value)))
        {
            return "The header Stripe-Signature is missing or wrong.";
        }

        var age = (now - DateTimeOffset.FromUnixTimeSeconds(seconds)).Duration();
        return age > MaxStripeSignatureAge ? "The signature is older than five minutes." : null;
    }

    private static bool IsValidSignature(string secret, byte[] payload, string signature)
    {
        var expected = HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), payload);
        return CryptographicOperations.FixedTimeEquals(
            Encoding.ASCII.GetBytes(Convert.ToHexStringLower(expected)),
            Encoding.UTF8.GetBytes(signature.ToLowerInvariant()));
    }
}
