using Milena.Sql.Functions;

namespace Milena.Sql.Execution;

/// <summary>
/// The settings that a statement runs with, by ksqlDB's names. Kafka Streams settings are accepted with and without
/// the prefix <c>ksql.streams.</c>
/// </summary>
internal sealed class SqlSettings
{
    public const string SingleTask = "ksql.query.single.task";

    private const string StreamsPrefix = "ksql.streams.";

    private readonly Dictionary<string, string> _values;

    /// <param name="values">If a setting occurs more than once, the last value applies.</param>
    public SqlSettings(params IEnumerable<KeyValuePair<string, string>> values)
    {
        _values = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in values)
        {
            _values[RemoveStreamsPrefix(name)] = value;
        }
    }

    public IReadOnlyDictionary<string, string> All => _values;

    /// <summary>The available functions, including user-defined ones.</summary>
    public FunctionCatalog Known { get; init; } = FunctionCatalog.Standard;

    /// <summary>The available functions, configured with these settings.</summary>
    public FunctionCatalog Functions => Known.With(_values);

    public bool WrapsSingleValues =>
        !"false".Equals(this["ksql.persistence.wrap.single.values"], StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether new queries that group or join a stream get <see cref="Repartitioning.SingleTask"/>.</summary>
    public bool PrefersSingleTask => "true".Equals(this[SingleTask], StringComparison.OrdinalIgnoreCase);

    /// <summary>The default value format; null if each statement must specify one.</summary>
    public string? ValueFormat => this["ksql.persistence.default.format.value"]?.ToUpperInvariant();

    public string KeyFormat => this["ksql.persistence.default.format.key"]?.ToUpperInvariant() ?? "KAFKA";

    /// <summary>The prefix for the names of topics that statements do not name.</summary>
    public string? TopicPrefix => this["ksql.output.topic.name.prefix"];

    /// <summary>Returns the value of a setting, or null if it is not set.</summary>
    public string? this[string name] => _values.GetValueOrDefault(RemoveStreamsPrefix(name));

    /// <param name="value">Null for the default.</param>
    public SqlSettings With(string name, string? value)
    {
        if (value is not null)
        {
            return With([new(name, value)]);
        }

        var remaining = _values.Where(
            pair => !pair.Key.Equals(RemoveStreamsPrefix(name), StringComparison.OrdinalIgnoreCase));
        return new SqlSettings(remaining) { Known = Known };
    }

    /// <summary>A copy in which the given settings override these.</summary>
    public SqlSettings With(IEnumerable<KeyValuePair<string, string>> overrides) =>
        new([.. _values, .. overrides]) { Known = Known };

    /// <summary>A copy with another function catalog.</summary>
    public SqlSettings With(FunctionCatalog functions) => new(_values) { Known = functions };

    private static string RemoveStreamsPrefix(string name) =>
        name.StartsWith(StreamsPrefix, StringComparison.OrdinalIgnoreCase) ? name[StreamsPrefix.Length..] : name;
}
