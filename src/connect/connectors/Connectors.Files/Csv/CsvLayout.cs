using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Which cell of a row becomes which field.</summary>
internal sealed record CsvLayout(CsvTable Table, Schema Value, Schema? Key, IReadOnlyList<CsvLayout.Cell> Cells, RecordClock? Clock)
{
    public string? TimestampField => Clock?.Field;

    /// <exception cref="DataException">The file lacks a column, or a field can have no value from a cell.</exception>
    public static CsvLayout Of(OpenedFile file, CsvTable table, CsvSettings settings, SchemaSettings schemas)
    {
        var reader = new CellReader(schemas.Dates, table.Point);
        var value = schemas.Value ?? Schema.OfStruct(schemas.ValueName, [.. table.Columns.Select(column => new Field(column.Name, CellReader.SchemaOf(column.Type, schemas.Types)))]);
        var hasNames = table.FirstRow > 0 && table.Columns.Any(column => value.Fields.Any(field => IsNamed(column, field.Name)));
        var cells = new List<Cell>();
        for (var i = 0; i < value.Fields.Count; i++)
        {
            var field = value.Fields[i];
            var column = schemas.Value is null || !hasNames ? table.Columns.ElementAtOrDefault(i) : table.Columns.FirstOrDefault(one => IsNamed(one, field.Name));
            if (column is not null)
            {
                // Texts that the user asks for stay as they are written.
                var type = schemas.Value is not null && field.Schema.Type == SchemaType.String ? CellType.Text : column.Type;
                cells.Add(new Cell(column.Index, field, field.Schema.Type == SchemaType.String && type.Kind == CellKind.Text, reader.Of(field, type)));
            }
            else if (!field.Schema.IsOptional && field.Schema.Default is null)
            {
                throw new DataException($"{file.Name} has no column '{field.Name}', which {SchemaConfig.Value} requires. It has {string.Join(", ", table.Columns.Select(one => one.Name))}.");
            }
        }

        return new CsvLayout(table, value, schemas.KeyOf(value), cells, RecordClock.Of(schemas, value));

        bool IsNamed(CsvColumn column, string name) => column.Name.Equals(name, settings.IsCaseSensitive ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase);
    }

    /// <param name="IsText">Whether it has whatever stands in the cell.</param>
    internal sealed record Cell(int Index, Field Field, bool IsText, CellReader.TryRead Read);
}
