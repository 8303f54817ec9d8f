using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Finds the column of each field of the user's schema: by name, or by position if the names do not help.
/// </summary>
internal static class ColumnMatch
{
    /// <param name="warnings">Receives warnings about uncertain matches.</param>
    /// <returns>The fields that have a column.</returns>
    /// <exception cref="DataException">A required field has no column.</exception>
    public static List<(Field Field, CsvColumn Column)> Find(
        OpenedFile file, CsvTable table, Schema value, bool isCaseSensitive, List<string> warnings)
    {
        var comparison = isCaseSensitive ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase;
        var namedColumns = table.FirstRow > 0 ? table.Columns : [];
        var matches = value.Fields.Select(
            field => namedColumns.FirstOrDefault(column => column.Name.Equals(field.Name, comparison))).ToList();
        var hasSameNames = matches.Any(column => column is not null);
        if (!isCaseSensitive)
        {
            for (var i = 0; i < matches.Count; i++)
            {
                matches[i] ??= FindOnlySimilarColumn(namedColumns.Except(matches), value.Fields[i].Name);
            }
        }

        // Match by position if no name matches exactly, unless a similar name contradicts that order.
        var inOrder = value.Fields.Select((_, i) => table.Columns.ElementAtOrDefault(i)).ToList();
        var areMatchesInOrder = matches.Index().All(match => match.Item is null || match.Item == inOrder[match.Index]);
        if (!hasSameNames && !matches.SequenceEqual(inOrder) && areMatchesInOrder)
        {
            matches = inOrder;
            if (table.Fillers.Header.Length > 0)
            {
                warnings.Add(
                    $"The header has other names than {SchemaConfig.Value}, so the columns {FormatNames(matches.OfType<CsvColumn>())} "
                        + "are taken in the order of its fields.");
            }
        }

        var missing = value.Fields.Where((_, i) => matches[i] is null).ToList();
        if (missing.FirstOrDefault(field => field.Schema is { IsOptional: false, Default: null }) is { } required)
        {
            throw new DataException(
                $"{file.Name} has no column '{required.Name}', which {SchemaConfig.Value} requires. "
                    + $"It has {string.Join(", ", table.Columns.Select(column => column.Name))}.");
        }

        var unused = table.Columns.Where(column => !matches.Contains(column)).ToList();
        if (missing.Count > 0 && unused.Count > 0)
        {
            warnings.Add(
                $"No column is named {FieldNames.List([.. missing.Select(field => field.Name)])}, so no record has a value there, "
                    + $"and {FormatNames(unused)} is not read. Use the same names in the header and in {SchemaConfig.Value}.");
        }

        return
        [
            .. value.Fields.Zip(matches)
                .Where(pair => pair.Second is not null)
                .Select(pair => (pair.First, pair.Second!)),
        ];
    }

    private static CsvColumn? FindOnlySimilarColumn(IEnumerable<CsvColumn?> columns, string name)
    {
        var candidates = columns.Where(column => FieldNames.AreAlike(column!.Name, name)).ToList();
        return candidates.Count == 1 ? candidates[0] : null;
    }

    private static string FormatNames(IEnumerable<CsvColumn> columns) =>
        FieldNames.List([.. columns.Select(column => column.Name)]);
}
