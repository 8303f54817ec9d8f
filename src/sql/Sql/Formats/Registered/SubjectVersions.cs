using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Sql.Formats;

/// <summary>Chooses the version of a subject that columns are written with, if their statement names no schema id.</summary>
/// <remarks>
/// The choice depends on the columns and the subject, and not on how the statement was written. So it also holds for saved plans, and for
/// ksqlDB's statements, which list inferred columns.
/// </remarks>
/// <param name="own">The schema that SQL derives from the columns.</param>
/// <param name="columns">The type of a row, or of the only column if that is not wrapped.</param>
internal sealed class SubjectVersions(SchemaLocation place, ParsedSchema own, SqlType columns)
{
    /// <summary>Each version costs a request.</summary>
    private const int MaxOlderVersions = 100;

    /// <returns>Null to register the derived schema.</returns>
    /// <exception cref="SqlException">Any schema for these columns would bypass the rules of the subject.</exception>
    public RegisteredSchema? FindForWriting()
    {
        if (place.FindVersion() is not { } newest)
        {
            return null;
        }

        var hasRules = DataRules.Of(newest, RuleMode.Write) is not null;
        if (hasRules && TypeOf(newest.Schema) is { } type && Holds(type, columns))
        {
            return newest;
        }

        if (newest.Rules is { Encrypts: true })
        {
            throw Bypasses(newest);
        }

        // The schema id is part of a key's bytes, which decide its partition and its row. So keys stay with their first schema.
        var isNewest = Yields(newest);
        if (newest.Schema.CanonicalText == own.CanonicalText || ((place.IsKey || !isNewest) && place.Has(own)))
        {
            return null;
        }

        var first = place.Settings.Version is { } version && version != newest.Version ? place.FindVersion(version) : null;
        var found = first is not null && Yields(first) ? first : isNewest ? newest : OlderThan(newest).FirstOrDefault(Yields);
        if (found is not null && hasRules)
        {
            throw Bypasses(newest);
        }

        return found;
    }

    /// <summary>Whether a schema has a field of the same type for each column.</summary>
    private static bool Holds(SqlType schema, SqlType column) => (schema, column) switch
    {
        (StructType fields, StructType row) => fields.Fields
            .Select(field => (field.Type, Index: Conversion.ColumnOf(row, fields, field.Name)))
            .Where(field => field.Index >= 0).ToList() is var matched
            && matched.Select(field => field.Index).Order().SequenceEqual(Enumerable.Range(0, row.Fields.Count))
            && matched.TrueForAll(field => Holds(field.Type, row.Fields[field.Index].Type)),
        (ArrayType list, ArrayType array) => Holds(list.Item, array.Item),
        (MapType entries, MapType map) => ColumnInference.ColumnTypeOf(entries, keepsNames: true) is not null && Holds(entries.Value, map.Value),
        _ => ColumnInference.ColumnTypeOf(schema, keepsNames: true) == column,
    };

    private IEnumerable<RegisteredSchema> OlderThan(RegisteredSchema newest) =>
        Enumerable.Range(1, Math.Clamp((newest.Version ?? 1) - 1, 0, MaxOlderVersions))
            .Select(back => place.FindVersion(newest.Version - back))
            .OfType<RegisteredSchema>();

    /// <summary>Whether a statement without columns would take exactly these columns from a version.</summary>
    private bool Yields(RegisteredSchema version) =>
        IsAllowed(version.Schema) && TypeOf(version.Schema) is { } type && ColumnInference.ColumnTypeOf(type, keepsNames: false) == columns;

    /// <summary>Whether the statement's properties do not ask for another schema.</summary>
    private bool IsAllowed(ParsedSchema schema) => place.Settings switch
    {
        { Nulls: not null } => false,
        { Name: { } name } when schema is ProtobufSchema file => file.MessageNames.Contains(name),
        { Name: { } name } => name == schema.Name || name.StartsWith(KsqlAvroSchemaWriter.Namespace, StringComparison.Ordinal),
        _ => true,
    };

    /// <returns>Null for a schema of another format, or one that SQL has no types for.</returns>
    private SqlType? TypeOf(ParsedSchema schema)
    {
        try
        {
            return schema.Format == own.Format ? SchemaCodec.Create(schema, SchemaBasedFormat.MessageOf(schema, place.Settings.Name)).Type : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private SqlException Bypasses(RegisteredSchema newest) => new(
        $"Version {newest.Version} of the subject {place.Subject} has rules, and lacks a field for some column. Another schema would bypass the "
            + "rules. Create the stream or table again without columns, so that it takes them from that version.");
}
