using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Which client settings a connector may override, according to the worker's
/// <c>connector.client.config.override.policy</c>.
/// </summary>
internal sealed class OverridePolicy
{
    private const string Setting = "connector.client.config.override.policy";
    private const string ListSetting = "connector.client.config.override.allowlist";
    private const string All = "All";

    /// <summary>The suffix of the Java class names.</summary>
    private const string ClassSuffix = "ConnectorClientConfigOverridePolicy";

    private static readonly string[] Prefixes =
        [ClientSettings.ProducerPrefix, ClientSettings.ConsumerPrefix, ClientSettings.AdminPrefix];
    private static readonly HashSet<string> PrincipalKeys = ["security.protocol", "sasl.jaas.config", "sasl.mechanism"];

    private readonly string _name;

    /// <summary>Null allows every setting.</summary>
    private readonly HashSet<string>? _allowed;

    private OverridePolicy(string name, HashSet<string>? allowed)
    {
        _name = name;
        _allowed = allowed;
    }

    /// <exception cref="ConfigException">There is no such policy.</exception>
    public static OverridePolicy Of(IReadOnlyDictionary<string, string?> worker)
    {
        var className = worker.GetValueOrDefault(Setting) ?? All;
        var name = className[(className.LastIndexOf('.') + 1)..].Replace(ClassSuffix, "", StringComparison.Ordinal);
        return name switch
        {
            All => new OverridePolicy(name, allowed: null),
            "None" => new OverridePolicy(name, []),
            "Principal" => new OverridePolicy(name, PrincipalKeys),
            "Allowlist" => new OverridePolicy(name, [.. worker.ListOf(ListSetting)]),
            _ => throw new ConfigException(Setting, className, "it must be one of All, None, Principal, Allowlist"),
        };
    }

    public IEnumerable<ConfigProblem> FindProblems(IReadOnlyDictionary<string, string?> connector)
    {
        if (_allowed is null)
        {
            yield break;
        }

        foreach (var prefix in Prefixes)
        {
            foreach (var name in connector.Under(prefix).Keys.Except(_allowed))
            {
                yield return new ConfigProblem(
                    prefix + name,
                    $"A connector may not set '{name}' on this worker, whose connector.client.config.override.policy is '{_name}'.");
            }
        }
    }
}
