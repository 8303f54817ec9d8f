using Milena.Platform;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves SHOW PROPERTIES.</summary>
internal static class PropertyResponses
{
    private const string QueryLevel = "QUERY";

    /// <summary>
    /// The supported settings, with their defaults and levels. A session can change only the settings at level QUERY.
    /// </summary>
    private static readonly Dictionary<string, (string? Default, string Level)> KnownProperties = new(
        StringComparer.OrdinalIgnoreCase)
    {
        ["auto.offset.reset"] = ("latest", QueryLevel),
        ["commit.interval.ms"] = ("2000", QueryLevel),
        ["num.stream.threads"] = ("1", QueryLevel),
        ["ksql.assert.schema.default.timeout.ms"] = ("1000", QueryLevel),
        ["ksql.assert.topic.default.timeout.ms"] = ("1000", QueryLevel),
        ["ksql.fail.on.deserialization.error"] = ("false", QueryLevel),
        ["ksql.functions.collect_list.limit"] = (null, QueryLevel),
        ["ksql.functions.collect_set.limit"] = (null, QueryLevel),
        ["ksql.output.topic.name.prefix"] = ("", QueryLevel),
        ["ksql.persistence.default.format.key"] = ("KAFKA", QueryLevel),
        ["ksql.persistence.default.format.value"] = (null, QueryLevel),
        ["ksql.persistence.wrap.single.values"] = (null, QueryLevel),
        ["ksql.extension.dir"] = ("ext", "SERVER"),
        ["ksql.hidden.topics"] = (null, "SERVER"),
        ["ksql.logging.processing.rows.include"] = ("false", "SERVER"),
        ["ksql.logging.processing.stream.auto.create"] = ("false", "SERVER"),
        ["ksql.logging.processing.stream.name"] = ("KSQL_PROCESSING_LOG", "SERVER"),
        ["ksql.logging.processing.topic.auto.create"] = ("false", "SERVER"),
        ["ksql.logging.processing.topic.name"] = ("", "SERVER"),
        ["ksql.logging.processing.topic.partitions"] = ("1", "SERVER"),
        ["ksql.logging.processing.topic.replication.factor"] = ("1", "SERVER"),
        ["ksql.queries.file"] = (null, "SERVER"),
        ["ksql.query.retry.backoff.initial.ms"] = ("15000", "SERVER"),
        ["ksql.query.retry.backoff.max.ms"] = ("900000", "SERVER"),
        ["ksql.server.command.response.timeout.ms"] = ("5000", "SERVER"),
        ["ksql.service.id"] = ("default_", "SERVER"),
        ["ksql.udfs.enabled"] = ("true", "SERVER"),
    };

    /// <param name="settings">The server's settings.</param>
    public static Entity List(string text, SqlSettings settings, Session session)
    {
        var current = settings.With(session.Settings);
        var names = KnownProperties.Keys.Union(current.All.Keys, StringComparer.OrdinalIgnoreCase)
            .Order(StringComparer.Ordinal);
        var properties = new List<PropertyEntity>();
        var overriddenNames = new List<string>();
        var defaultNames = new List<string>();
        foreach (var name in names)
        {
            var isKnown = KnownProperties.TryGetValue(name, out var known);
            var value = current[name] ?? known.Default;
            var level = GetLevel(name);
            properties.Add(
                new PropertyEntity(
                    name, "KSQL", Redactor.GetDisplayValue(name, value), Editable: level == QueryLevel, level));
            if (current[name] != settings[name])
            {
                overriddenNames.Add(name);
            }

            if (isKnown && known.Default == value)
            {
                defaultNames.Add(name);
            }
        }

        return new PropertyList(text, properties, overriddenNames, defaultNames);
    }

    /// <summary>
    /// Whether a setting is at the level SERVER or QUERY. Unknown <c>ksql.</c> settings belong to the server; a session
    /// can change other unknown settings.
    /// </summary>
    private static string GetLevel(string name)
    {
        if (KnownProperties.TryGetValue(name, out var known))
        {
            return known.Level;
        }

        return name.StartsWith("ksql.", StringComparison.OrdinalIgnoreCase) ? "SERVER" : QueryLevel;
    }
}
