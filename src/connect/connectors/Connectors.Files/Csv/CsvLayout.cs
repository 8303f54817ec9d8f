using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Which cell of a row becomes which field.</summary>
/// <param name="Warnings">The notices about the file and its columns.</param>
internal sealed record CsvLayout(
    CsvTable Table,
    Schema Value,
    Schema? Key,
    IReadOnlyList<CsvLayout.Cell> Cells,
    CellReader Reader,
    RecordClock? Clock,
    IReadOnlyList<string> Warnings)
{
    /// <summary>
    /// The most columns of a file that get a notice of their own. Further columns with a doubtful type are only
    /// counted.
    /// </summary>
    private const int MaxWarnings = 10;

    /// <exception cref="DataException">
    /// The file lacks a required column, or a field has a type that no cell can have.
    /// </exception>
    public static CsvLayout Create(OpenedFile file, CsvTable table, CsvSettings settings, SchemaSettings schemas)
    {
        var warnings = table.Warnings.ToList();
        var pairs = schemas.Value is { } given
            ? ColumnMatch.Find(file, table, given, settings.IsCaseSensitive, warnings)
            : null;
        var typed = pairs?.Where(pair => pair.Field.Schema.Type != SchemaType.String)
            .Select(pair => pair.Column)
            .ToList()
            ?? [];
        var reader = new CellReader(schemas.Dates);
        var types = new ColumnTypes(table, typed, settings, schemas);
        List<(Field Field, CsvColumn Column, CellType Type)> fields;
        if (pairs is null)
        {
            fields = [.. table.Columns.Select(InferField)];
        }
        else
        {
            fields =
            [
                .. pairs.Select(
                    pair => (pair.Field, pair.Column, types.ResolveDeclaredType(pair.Column.Cells, pair.Field.Schema))),
            ];
        }

        var doubtful = fields.Where(entry => entry.Type.Doubt is not null).ToList();
        warnings.AddRange(
            doubtful.Take(MaxWarnings).Select(entry => $"The column '{entry.Field.Name}' {entry.Type.Doubt}"));
        if (doubtful.Count > MaxWarnings)
        {
            warnings.Add($"{doubtful.Count - MaxWarnings} more columns are doubtful.");
        }

        var value = schemas.Value ?? Schema.OfStruct(schemas.ValueName, [.. fields.Select(entry => entry.Field)]);
        var cells = fields.Select(entry => CreateCell(entry.Field, entry.Column, entry.Type));
        return new CsvLayout(
            table, value, schemas.ResolveKeySchema(value), [.. cells], reader, RecordClock.Create(schemas, value),
            warnings);

        Cell CreateCell(Field field, CsvColumn column, CellType type)
        {
            var isText = field.Schema.Type == SchemaType.String && type.Kind == CellKind.Text;
            return new Cell(column.Index, field, isText, reader.CreateParser(field, type));
        }

        (Field, CsvColumn, CellType) InferField(CsvColumn column)
        {
            var type = types.InferType(column.Cells);
            return (new Field(column.Name, CellReader.SchemaOf(type, schemas.Types)), column, type);
        }
    }

    /// <param name="IsText">Whether the field takes the cell as it is written.</param>
    internal sealed record Cell(int Index, Field Field, bool IsText, CellReader.TryRead Read);
}
