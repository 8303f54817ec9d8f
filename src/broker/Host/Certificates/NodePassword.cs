using Milena.Wire;

namespace Milena.Host;

/// <summary>The PLAIN login of nodes, as the options of <c>sasl.jaas.config</c> give it.</summary>
/// <param name="Password">The password that the node sends.</param>
internal sealed record NodePassword(string User, string Password)
{
    public const string AcceptStep = "accept";
    public const string UseStep = "use";

    private const string Module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    private const string NextOption = "next_password";
    private const string PreviousOption = "previous_password";
    private const string ReloadOption = "reload";

    /// <summary>The options that <see cref="ToJaasConfig"/> keeps.</summary>
    public static IReadOnlyList<string> Options { get; } =
        ["username", "password", NextOption, PreviousOption, ReloadOption];

    /// <summary>A password that other nodes may send already.</summary>
    public string? Next { get; init; }

    /// <summary>A password that other nodes may still send.</summary>
    public string? Previous { get; init; }

    /// <summary>Whether a running node takes this login from its configuration file.</summary>
    public bool Reloads { get; init; }

    public IEnumerable<string> Accepted => new[] { Password, Next, Previous }.OfType<string>();

    /// <summary>The step of <c>milena secure change-password</c> that wrote this login; null for none.</summary>
    public string? Step => this switch
    {
        { Next: not null } => AcceptStep,
        { Previous: not null } => UseStep,
        _ => null,
    };

    /// <returns>Null if the user or the password is missing.</returns>
    public static NodePassword? Parse(string? jaasConfig)
    {
        var options = SaslOptions.OptionsOf(jaasConfig ?? "");
        if (Find("username") is not { } user || Find("password") is not { } password)
        {
            return null;
        }

        return new NodePassword(user, password)
        {
            Next = Find(NextOption),
            Previous = Find(PreviousOption),
            Reloads = Find(ReloadOption) == "true",
        };

        string? Find(string name) => options.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;
    }

    /// <summary>The option for reloading comes last, so that a node ignores a line that is half written.</summary>
    public string ToJaasConfig()
    {
        string?[] values = [User, Password, Next, Previous, Reloads ? "true" : null];
        var options = Options.Zip(values)
            .Where(option => option.Second is not null)
            .Select(option => $"{option.First}=\"{Escape(option.Second!)}\"");
        return $"{Module} required {string.Join(' ', options)};";
    }

    /// <summary>Omits the passwords.</summary>
    public override string ToString() => User;

    private static string Escape(string value) =>
        value.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
}
