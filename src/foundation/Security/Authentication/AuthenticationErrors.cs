namespace Milena.Security.Authentication;

/// <summary>The rejections that all mechanisms share. Their texts for the client reveal nothing about users.</summary>
internal static class AuthenticationErrors
{
    private const int MaxLoggedNameLength = 100;
    private const string OldLibrdkafkaAdvice =
        "librdkafka is too old for SCRAM: update it to 2.6.1 or later, or use sasl.mechanism=PLAIN";

    public static ExchangeStep ExchangeAlreadyFinished { get; } =
        new ExchangeStep.Rejected(
            "the client continued after its authentication was over", "Authentication is already over.");

    public static ExchangeStep OldLibrdkafka { get; } =
        new ExchangeStep.Rejected(
            $"its {OldLibrdkafkaAdvice}", $"Authentication failed: this client's {OldLibrdkafkaAdvice}.");

    public static ExchangeStep.Rejected WrongCredentials(string user) =>
        new($"wrong password or unknown user '{SanitizeForLog(user)}'", "Authentication failed: wrong user name or password.");

    public static ExchangeStep.Rejected Malformed(string rule) =>
        new($"malformed message: {rule}", $"Authentication failed: {rule}.");

    public static ExchangeStep.Rejected ImpersonationDenied(string user, string actAs) => new(
        $"user '{SanitizeForLog(user)}' asked to act as '{SanitizeForLog(actAs)}'",
        "Authentication failed: a client cannot act as another user than the authenticated one.");

    /// <summary>
    /// Shortens a name from a client and replaces control characters, so that it is safe in a log line.
    /// </summary>
    public static string SanitizeForLog(string name)
    {
        var truncated = name.Length <= MaxLoggedNameLength ? name : name[..MaxLoggedNameLength] + "…";
        return string.Create(truncated.Length, truncated, (sanitized, text) =>
        {
            for (var i = 0; i < sanitized.Length; i++)
            {
                sanitized[i] = IsUnsafeInLog(text[i]) ? '?' : text[i];
            }
        });
    }

    private static bool IsUnsafeInLog(char character) =>
        char.IsControl(character) || char.IsSurrogate(character) || character is '\u2028' or '\u2029';
}
