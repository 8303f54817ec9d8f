using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Finds the column of each field of the user's schema: by name, or by position if the names do not help.</summary>
internal static class ColumnMatch
{
    /// <param name="doubts">Receives the notices.</param>
    /// <returns>The fields that have a column.</returns>
    /// <exception cref="DataException">A required field has none.</exception>
    public static List<(Field Field, CsvColumn Column)> Find(OpenedFile file, CsvTable table, Schema value, bool isCaseSensitive, List<string> doubts)
    {
        var comparison = isCaseSensitive ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase;
        var named = table.FirstRow > 0 ? table.Columns : [];
        var found = value.Fields.Select(field => named.FirstOrDefault(column => column.Name.Equals(field.Name, comparison))).ToList();
        var hasSameNames = found.Any(column => column is not null);
        for (var i = 0; i < found.Count && !isCaseSensitive && file.Rules != ReadingRules.First; i++)
        {
            var name = value.Fields[i].Name;
            found[i] ??= named.Except(found).Where(column => FieldNames.AreAlike(column!.Name, name)).ToList() is [var only] ? only : null;
        }

        var inOrder = value.Fields.Select((_, i) => table.Columns.ElementAtOrDefault(i)).ToList();
        if (!hasSameNames && !found.SequenceEqual(inOrder)
            && found.Select((column, i) => column is null || column == inOrder[i]).All(agrees => agrees))
        {
            found = inOrder;
            if (table.Fillers.Header.Length > 0)
            {
                doubts.Add($"The header has other names than {SchemaConfig.Value}, so the columns {Names(found.OfType<CsvColumn>())} "
                    + "are taken in the order of its fields.");
            }
        }

        var missing = value.Fields.Where((_, i) => found[i] is null).ToList();
        if (missing.FirstOrDefault(field => field.Schema is { IsOptional: false, Default: null }) is { } required)
        {
            throw new DataException($"{file.Name} has no column '{required.Name}', which {SchemaConfig.Value} requires. "
                + $"It has {string.Join(", ", table.Columns.Select(column => column.Name))}.");
        }

        if (missing.Count > 0 && table.Columns.Where(column => !found.Contains(column)).ToList() is [_, ..] unused)
        {
            doubts.Add($"No column is named {FieldNames.List([.. missing.Select(field => field.Name)])}, so no record has a value there, "
                + $"and {Names(unused)} is not read. Use the same names in the header and in {SchemaConfig.Value}.");
        }

        return [.. value.Fields.Zip(found).Where(pair => pair.Second is not null).Select(pair => (pair.First, pair.Second!))];
    }

    private static string Names(IEnumerable<CsvColumn> columns) => FieldNames.List([.. columns.Select(column => column.Name)]);
}
