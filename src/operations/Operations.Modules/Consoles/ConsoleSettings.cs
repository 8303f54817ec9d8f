using Milena.Host.Configuration;
using Milena.Model;
using Milena.Platform.Text;
using Milena.Settings;
using Milena.WebConsole;
using Milena.Wire;

namespace Milena.Operations.Modules.Consoles;

/// <param name="IsReadOnly">Whether the console refuses all changes, in all clusters.</param>
/// <param name="Clusters">The additional clusters that the console shows.</param>
public sealed record ConsoleSettings(bool IsReadOnly, IReadOnlyList<ClusterFile> Clusters)
{
    internal const string ReadOnlyKey = "milena.console.read-only";
    internal const string ClustersKey = "milena.console.clusters";

    /// <summary>Null where nothing is masked.</summary>
    public MaskSettings? Masks { get; init; }

    /// <summary>Null without single sign-on.</summary>
    public SsoSettings? Sso { get; init; }

    /// <exception cref="StartupException">A value is invalid, or the file of a cluster cannot be used.</exception>
    internal static ConsoleSettings Read(Dictionary<string, string> settings, List<string> warnings)
    {
        var clusters = SettingValues.Paths(settings.GetValueOrDefault(ClustersKey) ?? "")
            .Select(path => ClusterFile.Read(path, warnings))
            .ToList();
        var duplicate = clusters.GroupBy(cluster => cluster.Name, StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(group => group.Count() > 1);
        if (duplicate is not null)
        {
            throw new StartupException($"{ClustersKey} has two files with the name '{duplicate.Key}'.");
        }

        return new ConsoleSettings(settings.Flag(ReadOnlyKey, false), clusters)
        {
            Masks = MaskSettings.Read(settings),
            Sso = SsoKeys.AreSet(settings) ? SsoKeys.Read(settings) : null,
        };
    }
}

/// <summary>
/// An additional cluster for the console, read from a Kafka client properties file and named after that file.
/// </summary>
/// <param name="Security">
/// The security options. For SASL, only the mechanism is used; each console user enters a name and password.
/// </param>
public sealed record ClusterFile(
    string Name, string Brokers, SecurityOptions Security, Uri? Registry, Uri? Connect, Uri? Sql, bool IsReadOnly)
{
    /// <summary>
    /// Prefixes of credential settings. They are rejected, because all console users would share their permissions.
    /// </summary>
    private static readonly string[] CredentialPrefixes =
        [
            "sasl.jaas.config", "sasl.username", "sasl.password", "ssl.keystore.", "basic.auth.",
            "schema.registry.basic.auth.", "bearer.auth.",
        ];

    private static readonly KnownKeys Known = new([.. ClientKeys.All, "connect.url", "ksql.url", "read.only"]);

    internal static ClusterFile Read(string path, List<string> warnings)
    {
        try
        {
            var settings = new Dictionary<string, string>();
            foreach (var (key, value) in JavaProperties.Parse(TextFile.Read(path)))
            {
                if (CredentialPrefixes.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)))
                {
                    throw new FormatException(
                        $"All users of the console would share the credentials in {key}. Remove it: each user logs in by itself.");
                }

                settings[key] = value.Trim();
            }

            warnings.AddRange(Known.Check(settings.Keys).Select(warning => $"{path}: {warning}"));
            return FromSettings(Path.GetFileNameWithoutExtension(path), settings);
        }
        catch (Exception e)
            when (e is FormatException or IOException or UnauthorizedAccessException or StartupException)
        {
            throw new StartupException($"{path} in {ConsoleSettings.ClustersKey} cannot be used: {e.Message}");
        }
    }

    private static ClusterFile FromSettings(string name, Dictionary<string, string> settings)
    {
        if (!TopicNames.TryValidate(name, out _))
        {
            throw new FormatException("Its name may have only letters, digits, dots, dashes and underscores.");
        }

        if ((settings.GetValueOrDefault("sasl.mechanism") ?? settings.GetValueOrDefault("sasl.mechanisms"))
            == "OAUTHBEARER")
        {
            throw new FormatException(
                "The console asks users for a password, so sasl.mechanism is PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512.");
        }

        var brokers = settings.GetValueOrDefault("bootstrap.servers") ?? "";
        var addresses = SettingDefinition.SplitList(brokers)
            .Select(broker => HostPort.Parse(broker, "bootstrap.servers"))
            .ToList();
        if (addresses.Count == 0)
        {
            throw new FormatException("It has no bootstrap.servers.");
        }

        // The SASL parser requires a user name. Pass the cluster name as a placeholder, which each login replaces.
        var security = SecurityOptions.From(key => key == "sasl.username" ? name : settings.GetValueOrDefault(key));
        var isReadOnly = settings.Flag("read.only", false);
        return new ClusterFile(
            name, brokers, security, ReadUrl("schema.registry.url"), ReadUrl("connect.url"), ReadUrl("ksql.url"),
            isReadOnly);

        Uri? ReadUrl(string key)
        {
            if (settings.GetValueOrDefault(key) is not { Length: > 0 } text)
            {
                return null;
            }

            if (!Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var url)
                || url is not { Scheme: "http" or "https", UserInfo: "" })
            {
                throw new FormatException($"{key} must be one URL with http or https and without a user.");
            }

            return url;
        }
    }
}
