using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Akka.Persistence.Storage;

namespace Milena.Akka.Persistence;

/// <summary>Reads <see cref="PersistenceOptions"/> from HOCON.</summary>
internal static class PersistenceSection
{
    public const string Default = "milena.persistence";

    /// <summary>
    /// Akka deletes a snapshot whose save has failed. With a limit of 1, that save could already have evicted the
    /// previous snapshot, and no snapshot would be left.
    /// </summary>
    private const int MinSnapshots = 2;

    /// <summary>The list of a persistence id's snapshots must fit into one record.</summary>
    private const int MaxSnapshots = 1000;

    /// <param name="path">The section whose settings override those of <see cref="Default"/>.</param>
    /// <param name="configure">Runs after the default section is applied, and before the overriding section.</param>
    /// <exception cref="ConfigurationException">A key is unknown, or a value is wrong.</exception>
    public static PersistenceOptions Read(
        Config config, string path, Action<PersistenceOptions>? configure, StoreWarnings warnings)
    {
        var options = new PersistenceOptions(warnings);
        ApplySection(config, Default, options);
        configure?.Invoke(options);
        if (path != Default)
        {
            // Two journals must not share a topic by mistake.
            options.Topic = "";
            ApplySection(config, path, options);
        }

        var problem = options switch
        {
            { Topic: null or "" } => "topic is missing",
            { Partitions: < 1 } => "partitions must be above zero",
            { ReplicationFactor: < 1 } => "replication-factor must be above zero",
            { MaxSnapshots: < MinSnapshots or > MaxSnapshots } =>
                $"max-snapshots must be from {MinSnapshots} to {MaxSnapshots}",
            { RefreshInterval.Ticks: <= 0 } => "refresh-interval must be above zero",
            _ => null,
        };
        if (problem is not null)
        {
            throw new ConfigurationException($"The setting {path}.{problem}.");
        }

        return options;
    }

    private static void ApplySection(Config config, string path, PersistenceOptions options)
    {
        if (!config.HasPath(path))
        {
            return;
        }

        var section = config.GetValue(path).GetObject()
            ?? throw new ConfigurationException($"The setting {path} must be a section.");
        foreach (var (key, value) in section.Items)
        {
            try
            {
                ApplySetting(key, value, options);
            }
            catch (Exception e)
                when (e is FormatException or OverflowException or ArgumentException or NotSupportedException)
            {
                throw new ConfigurationException($"The setting {path}.{key} is wrong. {e.Message}", e);
            }
        }
    }

    private static void ApplySetting(string key, HoconValue value, PersistenceOptions options)
    {
        switch (key)
        {
            case "topic":
                options.Topic = value.GetString();
                break;
            case "partitions":
                options.Partitions = value.GetInt();
                break;
            case "replication-factor":
                options.ReplicationFactor = value.GetInt();
                break;
            case "max-snapshots":
                options.MaxSnapshots = value.GetInt();
                break;
            case "refresh-interval":
                options.RefreshInterval = value.GetTimeSpan(allowInfinite: false);
                break;
            case "akka-serialization":
                options.AkkaSerialization = value.GetBoolean();
                break;
            case "trust-old-deletions":
                options.TrustOldDeletions = value.GetBoolean();
                break;
            case "accept-removed-events":
                options.AcceptRemovedEvents = value.GetBoolean();
                break;
            case "soft-delete":
                options.SoftDelete = value.GetBoolean();
                break;
            case "json-types":
                AddJsonTypes(value, options);
                break;
            default:
                throw new FormatException("There is no such setting.");
        }
    }

    private static void AddJsonTypes(HoconValue value, PersistenceOptions options)
    {
        var section = value.GetObject() ?? throw new FormatException("It must be a section.");
        foreach (var (name, setting) in section.Items)
        {
            var typeName = setting.GetString();
            var type = Type.GetType(typeName) ?? throw new FormatException($"There is no type '{typeName}'.");
            options.AddJson(type, name);
        }
    }
}
