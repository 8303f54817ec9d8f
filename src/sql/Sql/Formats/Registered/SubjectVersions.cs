using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Sql.Formats;

/// <summary>
/// Chooses the version of a subject that columns are written with, if their statement names no schema id.
/// </summary>
/// <remarks>
/// The choice depends only on the columns and the subject, not on whether the statement listed its columns. The result
/// is therefore the same for saved plans and for statements replayed from ksqlDB, which list their inferred columns.
/// </remarks>
/// <param name="derivedSchema">The schema that SQL derives from the columns.</param>
/// <param name="columns">The type of a row, or of the only column if that is not wrapped.</param>
internal sealed class SubjectVersions(SchemaLocation location, ParsedSchema derivedSchema, SqlType columns)
{
    /// <summary>Limits the search through older versions, because each one costs a registry request.</summary>
    private const int MaxOlderVersions = 100;

    /// <returns>The version to write with; null if the caller should register and use the derived schema.</returns>
    /// <exception cref="SqlException">Any schema for these columns would bypass the rules of the subject.</exception>
    public RegisteredSchema? FindForWriting()
    {
        if (location.FindVersion() is not { } newest)
        {
            return null;
        }

        var hasRules = DataRules.Of(newest, RuleMode.Write) is not null;
        if (hasRules && FindSqlType(newest.Schema) is { } type && CanHoldColumns(type, columns))
        {
            return newest;
        }

        if (newest.Rules is { Encrypts: true })
        {
            throw CreateRulesBypassError(newest);
        }

        var newestMatches = InfersSameColumns(newest);
        if (newest.Schema.CanonicalText == derivedSchema.CanonicalText)
        {
            return null;
        }

        // The schema id is part of a key's bytes, and those bytes determine the partition and identify the table row.
        // Keys must therefore keep the schema that they were first written with.
        var prefersDerivedSchema = location.IsKey || !newestMatches;
        if (prefersDerivedSchema && location.HasSchema(derivedSchema))
        {
            return null;
        }

        var found = FindMatchingVersion(newest, newestMatches);
        if (found is not null && hasRules)
        {
            throw CreateRulesBypassError(newest);
        }

        return found;
    }

    /// <summary>Prefers the version that the source was created with, and then the newest one that matches.</summary>
    private RegisteredSchema? FindMatchingVersion(RegisteredSchema newest, bool newestMatches)
    {
        if (location.Settings.Version is { } version && version != newest.Version)
        {
            var original = location.FindVersion(version);
            if (original is not null && InfersSameColumns(original))
            {
                return original;
            }
        }

        return newestMatches ? newest : FetchOlderVersions(newest).FirstOrDefault(InfersSameColumns);
    }

    /// <summary>Whether a schema has a field of the same type for each column.</summary>
    private static bool CanHoldColumns(SqlType schema, SqlType column) => (schema, column) switch
    {
        (StructType fields, StructType row) => CanHoldFields(fields, row),
        (ArrayType list, ArrayType array) => CanHoldColumns(list.Item, array.Item),
        (MapType entries, MapType map) => ColumnInference.ToColumnType(entries, keepsNames: true) is not null
            && CanHoldColumns(entries.Value, map.Value),
        _ => ColumnInference.ToColumnType(schema, keepsNames: true) == column,
    };

    private static bool CanHoldFields(StructType schema, StructType row)
    {
        var matched = schema.Fields
            .Select(field => (field.Type, Index: Conversion.FindColumnIndex(row, schema, field.Name)))
            .Where(field => field.Index >= 0)
            .ToList();
        var columnIndexes = matched.Select(field => field.Index).Order();
        var matchesEachColumnOnce = columnIndexes.SequenceEqual(Enumerable.Range(0, row.Fields.Count));
        return matchesEachColumnOnce
            && matched.TrueForAll(field => CanHoldColumns(field.Type, row.Fields[field.Index].Type));
    }

    private IEnumerable<RegisteredSchema> FetchOlderVersions(RegisteredSchema newest)
    {
        var newestVersion = newest.Version ?? 1;
        var count = Math.Clamp(newestVersion - 1, 0, MaxOlderVersions);
        return Enumerable.Range(1, count)
            .Select(distance => location.FindVersion(newestVersion - distance))
            .OfType<RegisteredSchema>();
    }

    /// <summary>Whether column inference from this version would yield exactly the columns being written.</summary>
    private bool InfersSameColumns(RegisteredSchema version) =>
        IsAllowedBySettings(version.Schema)
        && FindSqlType(version.Schema) is { } type
        && ColumnInference.ToColumnType(type, keepsNames: false) == columns;

    /// <summary>Whether the schema agrees with the statement's schema name and null representation.</summary>
    private bool IsAllowedBySettings(ParsedSchema schema) => location.Settings switch
    {
        { Nulls: not null } => false,
        { Name: { } name } when schema is ProtobufSchema file => file.MessageNames.Contains(name),
        { Name: { } name } =>
            name == schema.Name || name.StartsWith(KsqlAvroSchemaWriter.Namespace, StringComparison.Ordinal),
        _ => true,
    };

    /// <returns>Null for a schema of another format, or one that SQL has no types for.</returns>
    private SqlType? FindSqlType(ParsedSchema schema)
    {
        if (schema.Format != derivedSchema.Format)
        {
            return null;
        }

        try
        {
            return SchemaCodec.Create(schema, SchemaBasedFormat.GetMessageIndexes(schema, location.Settings.Name)).Type;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private SqlException CreateRulesBypassError(RegisteredSchema newest) => new(
        $"Version {newest.Version} of the subject {location.Subject} has rules, and lacks a field for some column. Another schema would bypass the "
            + "rules. Create the stream or table again without columns, so that it takes them from that version.");
}
