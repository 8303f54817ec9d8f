using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>
/// The dialect and settings of an interactive session. A server keeps no session, so each request brings them.
/// </summary>
internal sealed class SessionProperties
{
    private readonly Dictionary<string, string> _values = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The settings such as <c>TimeZone</c>, which ksqlDB's dialect does not know.</summary>
    private readonly HashSet<string> _postgresNames = new(StringComparer.OrdinalIgnoreCase);

    public SqlDialect Dialect
    {
        get => SqlClient.ParseDialect(Find(SqlClient.DialectProperty));
        set
        {
            // ksqlDB refuses the property with any value.
            _values.Remove(SqlClient.DialectProperty);
            if (value == SqlDialect.Postgres)
            {
                _values[SqlClient.DialectProperty] = SqlClient.PostgresValue;
            }
        }
    }

    public string? Find(string name) => _values.GetValueOrDefault(name);

    public void Set(string name, string value) => _values[name] = value;

    /// <returns>False if it was not set.</returns>
    public bool Remove(string name) => _values.Remove(name);

    /// <summary>Keeps what a SET or RESET in PostgreSQL's dialect has changed, which its result lists.</summary>
    public void Adopt(SqlResult result)
    {
        var settings = ResponseParser.GetPropertyOrDefault(result.Json, "settings");
        if (settings.ValueKind != JsonValueKind.Object)
        {
            return;
        }

        foreach (var setting in settings.EnumerateObject())
        {
            _values.Remove(setting.Name);
            if (setting.Value.GetString() is { } value)
            {
                _values[setting.Name] = value;
            }

            if (!setting.Name.Contains('.', StringComparison.Ordinal))
            {
                _postgresNames.Add(setting.Name);
            }
        }
    }

    public SqlClient ApplyTo(SqlClient client) => _values
        .Where(property => Dialect == SqlDialect.Postgres || !_postgresNames.Contains(property.Key))
        .Aggregate(client, (configured, property) => configured.With(property.Key, property.Value));
}
