using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// Finds the reasons why data of one Avro schema cannot be read with another, by the specification's rules of schema
/// resolution.
/// </summary>
/// <remarks>
/// Type names are compared without their namespaces, and logical types are ignored, as in the Java Avro library and so
/// in Confluent's registry. Messages and paths also match theirs: a path follows the reader's JSON, and does not
/// continue into the branches of a union.
/// </remarks>
internal sealed class AvroResolution(ReadingCheck check) : Comparison<AvroType>("/")
{
    /// <summary>Whether all data of the writer can be read.</summary>
    /// <exception cref="TimeoutException">The schemas are too large to be compared.</exception>
    /// <exception cref="InsufficientExecutionStackException">They are nested too deeply.</exception>
    public bool CanReadAllData(AvroType reader, AvroType writer) => CheckSilently(() => CheckReadable(reader, writer));

    /// <summary>Whether two types match, without comparing their parts. Neither type may be a union.</summary>
    public static bool Matches(AvroType reader, AvroType writer)
    {
        if (reader.Kind != writer.Kind)
        {
            return CanPromote(reader.Kind, writer.Kind);
        }

        if (reader.Name == null)
        {
            return true;
        }

        return HasMatchingNameOrAlias(reader, writer) && reader.Size == writer.Size;
    }

    protected override int StepsOf(AvroType reader, AvroType writer) =>
        reader.Fields.Count + (reader.Kind == AvroKind.Enum ? writer.Symbols.Count : 0);

    protected override bool Compare(AvroType reader, AvroType writer) => (reader.Kind, writer.Kind) switch
    {
        (AvroKind.Union, AvroKind.Union) => CheckAll(
            writer.Parts, (branch, i) => CheckAtPath(FormatIndex(i), () => CheckAnyBranchReads(reader, branch))),
        (_, AvroKind.Union) =>
            CheckAll(writer.Parts, (branch, i) => CheckAtPath(FormatIndex(i), () => CheckReadable(reader, branch))),
        (AvroKind.Union, _) => CheckAnyBranchReads(reader, writer),
        // "&" runs both checks, so that each reports its problems.
        (AvroKind.Record, AvroKind.Record) => CheckName(reader, writer) & CheckFields(reader, writer),
        (AvroKind.Enum, AvroKind.Enum) => CheckName(reader, writer) & CheckSymbols(reader, writer),
        (AvroKind.Fixed, AvroKind.Fixed) => CheckName(reader, writer) & CheckFixedSize(reader, writer),
        (AvroKind.Array, AvroKind.Array) => CheckAtPath("items", () => CheckReadable(reader.Parts[0], writer.Parts[0])),
        (AvroKind.Map, AvroKind.Map) => CheckAtPath("values", () => CheckReadable(reader.Parts[0], writer.Parts[0])),
        _ when reader.Kind == writer.Kind => true,
        _ when CanPromote(reader.Kind, writer.Kind) => true,
        _ => ReportIncompatibility(
            "TYPE_MISMATCH",
            path => $"At path '{path}', the {check.Reader} schema has a type that cannot read what the {check.Writer} one writes",
            $"{FormatKind(writer)} cannot be read as {FormatKind(reader)}"),
    };

    private static bool CanPromote(AvroKind reader, AvroKind writer) => (reader, writer) is
        (AvroKind.Long, AvroKind.Int)
        or (AvroKind.Float, AvroKind.Int or AvroKind.Long)
        or (AvroKind.Double, AvroKind.Int or AvroKind.Long or AvroKind.Float)
        or (AvroKind.String, AvroKind.Bytes)
        or (AvroKind.Bytes, AvroKind.String);

    private static bool HasMatchingNameOrAlias(AvroType reader, AvroType writer) =>
        reader.Name!.Name == writer.Name!.Name || reader.Aliases.Any(alias => alias.Full == writer.Name.Full);

    private bool CheckFixedSize(AvroType reader, AvroType writer)
    {
        if (reader.Size == writer.Size)
        {
            return true;
        }

        return CheckAtPath("size", () => ReportIncompatibility(
            "FIXED_SIZE_MISMATCH",
            path => $"The fixed type at path '{path}' has another size in the {check.Reader} schema than in the {check.Writer} one",
            $"expected: {writer.Size}, found: {reader.Size}"));
    }

    private bool CheckAnyBranchReads(AvroType reader, AvroType writer)
    {
        if (CheckSilently(() => reader.Parts.Any(branch => CheckReadable(branch, writer))))
        {
            return true;
        }

        return ReportIncompatibility(
            "MISSING_UNION_BRANCH",
            path => $"At path '{path}', the {check.Writer} schema writes a type for which the union of the {check.Reader} one has no branch",
            $"no branch reads {FormatKind(writer)}");
    }

    private bool CheckName(AvroType reader, AvroType writer)
    {
        if (HasMatchingNameOrAlias(reader, writer))
        {
            return true;
        }

        return CheckAtPath("name", () => ReportIncompatibility(
            "NAME_MISMATCH",
            path => $"The type at path '{path}' has another name",
            $"expected: {writer.Name!.Full}"));
    }

    private bool CheckFields(AvroType reader, AvroType writer) =>
        CheckAll(reader.Fields, (field, i) => CheckAtPath($"fields/{FormatIndex(i)}", () => CheckField(field, writer)));

    private bool CheckField(AvroField field, AvroType writer)
    {
        var sources = field.Aliases.Prepend(field.Name).Distinct().Where(writer.FieldsByName.ContainsKey).ToList();
        if (sources is [var source])
        {
            return CheckAtPath("type", () => CheckReadable(field.Type, writer.FieldsByName[source].Type));
        }

        if (sources.Count > 1)
        {
            return ReportIncompatibility(
                "NAME_MISMATCH",
                path => $"Field '{field.Name}' (path '{path}' of the {check.Reader} schema) "
                    + $"matches several fields of the {check.Writer} schema",
                string.Join(", ", sources));
        }

        if (field.Default == null)
        {
            return ReportIncompatibility(
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                path => $"Field '{field.Name}' (path '{path}' of the {check.Reader} schema) has no default, "
                    + $"and data of the {check.Writer} schema lacks it",
                field.Name);
        }

        return true;
    }

    private bool CheckSymbols(AvroType reader, AvroType writer)
    {
        if (reader.DefaultSymbol != null)
        {
            return true;
        }

        var missing = writer.Symbols.Except(reader.Symbols).Order(StringComparer.Ordinal).ToList();
        if (missing.Count == 0)
        {
            return true;
        }

        return CheckAtPath("symbols", () => ReportIncompatibility(
            "MISSING_ENUM_SYMBOLS",
            path =>
                $"The enum at path '{path}' of the {check.Writer} schema has symbols that the {check.Reader} one cannot read: "
                    + $"[{string.Join(", ", missing)}]",
            $"[{string.Join(", ", missing)}]"));
    }

    /// <returns>Always false.</returns>
    private bool ReportIncompatibility(string type, Func<string, string> describe, string information) =>
        ReportProblem(
            path => $"{{errorType:'{type}', description:'{describe(path)}', additionalInfo:'{information}'}}");

    private static string FormatIndex(int i) => i.ToString(CultureInfo.InvariantCulture);

    private static string FormatKind(AvroType type) => type.Kind.ToString().ToUpperInvariant();
}
