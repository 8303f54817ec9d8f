using System.Text.RegularExpressions;

namespace Milena.Wire;

/// <summary>A client's SASL mechanism and credentials. Names in parentheses are Kafka's setting names.</summary>
public sealed partial record SaslOptions
{
    /// <summary>
    /// <c>PLAIN</c>, <c>SCRAM-SHA-256</c>, <c>SCRAM-SHA-512</c> or <c>OAUTHBEARER</c> (<c>sasl.mechanism</c>).
    /// </summary>
    public string Mechanism { get; init; } = "SCRAM-SHA-512";

    /// <summary>The user's name, for PLAIN and SCRAM.</summary>
    public string User { get; init; } = "";

    /// <summary>The user's password, for PLAIN and SCRAM. PLAIN sends it as it is, so use TLS with it.</summary>
    public string Password { get; init; } = "";

    /// <summary>
    /// Whether <see cref="User"/> is the id of a delegation token, and <see cref="Password"/> its HMAC in Base64
    /// (<c>tokenauth</c>). Only for SCRAM.
    /// </summary>
    public bool IsDelegationToken { get; init; }

    /// <summary>
    /// The principal that the client acts as, optionally with that principal's address; empty for the user itself. Only
    /// Milena's brokers may use this, for the services on their nodes.
    /// </summary>
    public string ActAs { get; init; } = "";

    /// <summary>Gives a token each time that a connection logs in with <c>OAUTHBEARER</c>.</summary>
    public Func<CancellationToken, ValueTask<string>>? Token { get; init; }

    /// <summary>Reads the login from Kafka's <c>sasl.*</c> settings.</summary>
    /// <param name="setting">The value of a setting by Kafka's name; null where it is not set.</param>
    /// <param name="mechanism">In place of <c>sasl.mechanism</c>.</param>
    /// <exception cref="FormatException">
    /// A value is missing, or not understood; the message names its setting.
    /// </exception>
    public static SaslOptions From(Func<string, string?> setting, string? mechanism = null)
    {
        // sasl.mechanisms is librdkafka's name. Kafka's default is GSSAPI, which is not supported here.
        mechanism ??= setting("sasl.mechanism") ?? setting("sasl.mechanisms") ?? "GSSAPI";
        if (!SaslClient.Mechanisms.Contains(mechanism))
        {
            throw new FormatException(
                $"sasl.mechanism={mechanism} is not supported: {string.Join(", ", SaslClient.Mechanisms)} are.");
        }

        var login = setting("sasl.jaas.config") is { } jaas ? OptionsOf(jaas) : [];
        var options = new SaslOptions
        {
            Mechanism = mechanism,
            User = login.GetValueOrDefault("username") ?? setting("sasl.username") ?? "",
            Password = login.GetValueOrDefault("password") ?? setting("sasl.password") ?? "",
            IsDelegationToken = "true".Equals(login.GetValueOrDefault("tokenauth"), StringComparison.OrdinalIgnoreCase),
        };
        if (mechanism == SaslClient.Bearer)
        {
            return options with { Token = TokenEndpoint.From(setting, login).GetAsync };
        }

        if (options.User.Length <= 0)
        {
            throw new FormatException(
                $"{mechanism} needs a user: sasl.jaas.config=… required username=\"NAME\" password=\"PASSWORD\";");
        }

        return options;
    }

    /// <summary>Parses the options of a JAAS login module: <c>CLASS required name="value" …;</c>.</summary>
    public static Dictionary<string, string> OptionsOf(string jaas)
    {
        var options = new Dictionary<string, string>();
        foreach (Match option in JaasOption().Matches(jaas))
        {
            var quoted = option.Groups["quoted"];
            var value = quoted.Success ? Escape().Replace(quoted.Value, "$1") : option.Groups["bare"].Value;
            options[option.Groups["name"].Value] = value;
        }

        return options;
    }

    /// <summary>Describes the login without revealing secrets.</summary>
    public override string ToString() => $"{Mechanism}, user {User}";

    [GeneratedRegex(
        """(?<name>[^\s="]+)\s*=\s*(?:"(?<quoted>(?:[^"\\]|\\.)*)"|(?<bare>[^\s;"]+))""", RegexOptions.Singleline)]
    private static partial Regex JaasOption();

    [GeneratedRegex(@"\\(.)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
