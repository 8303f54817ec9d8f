using Milena.Connect.Api;

namespace Milena.Connectors.Files;

internal enum CellKind
{
    Text,
    Boolean,
    Whole,
    Number,
    Date,
    Timestamp,
}

/// <summary>How the cells of a column are read.</summary>
/// <param name="Point">The decimal sign of a column of numbers.</param>
/// <param name="Spelling">
/// The format of a column of dates or times; null if each cell must be unambiguous by itself.
/// </param>
/// <param name="Doubt">
/// A warning that the type is a guess, worded to follow "The column 'x' "; null if the type is certain.
/// </param>
internal sealed record CellType(CellKind Kind, char Point = '.', DateNotation? Spelling = null, string? Doubt = null)
{
    public static readonly CellType Text = new(CellKind.Text);
}

/// <summary>
/// Decides how each column of a file is read. If a column does not show its decimal sign or its order of day and month,
/// the other columns decide.
/// </summary>
/// <param name="typedColumns">The columns to which the user's schema gives another type than text.</param>
internal sealed class ColumnTypes(
    CsvTable table, IReadOnlyList<CsvColumn> typedColumns, CsvSettings settings, SchemaSettings schemas)
{
    // The decimal sign of the file: the user's setting, or else the sign on which all columns of numbers agree. Columns
    // of text are not asked, because '1,2' in them may be a list.
    private readonly char? _decimalSign =
        settings.Point
            ?? FindUnanimousValue(
                table.Columns.Where(column => column.Cells.Numbers.AllCellsFit)
                    .Union(typedColumns)
                    .Select(column => column.Cells.DecimalSign));

    private readonly DateOrder? _order =
        FindUnanimousValue(
            table.Columns.Where(column => column.Cells.Dates.AllCellsFit)
                .Union(typedColumns)
                .Select(column => column.Cells.Order));

    /// <summary>
    /// The type of a column that no schema describes. It stays a text unless all of its cells have one other type.
    /// </summary>
    public CellType InferType(ColumnGuess cells)
    {
        if (schemas.Types == FieldTypes.None)
        {
            return CellType.Text;
        }

        if (cells.IsText)
        {
            // Do not warn about digits that do not parse as a number: they are a code, such as a postal code.
            if (cells.MajorityKind is { Mismatch: { } misfit } && !misfit.Text.All(char.IsAsciiDigit))
            {
                return KeepAsText(CellReader.ExplainMismatch(cells, misfit, schemas.Dates));
            }

            return CellType.Text;
        }

        var type = cells switch
        {
            { Booleans.AllCellsFit: true } => new CellType(CellKind.Boolean),
            { Numbers.AllCellsFit: true } => InferNumberType(cells),
            _ => InferDateType(cells),
        };
        if (type.Kind == CellKind.Text || FindLossWarning(cells, type) is not { } loss)
        {
            return type;
        }

        var warning = type.Doubt is null ? loss : $"{type.Doubt} It {loss}";
        return type with { Doubt = warning };
    }

    /// <summary>Decides how a column is parsed when the user's schema gives its type.</summary>
    public CellType ResolveDeclaredType(ColumnGuess cells, Schema field)
    {
        if (field.Name is LogicalTypes.Date or LogicalTypes.Timestamp)
        {
            return InferDateType(cells) is { Spelling: not null } dates ? dates : new CellType(CellKind.Date);
        }

        var isWhole = field is
        {
            Name: not LogicalTypes.Time, Type: SchemaType.Int8 or SchemaType.Int16
            or SchemaType.Int32 or SchemaType.Int64
        };
        if (!isWhole
            && field.Name != LogicalTypes.Decimal
            && field.Type is not (SchemaType.Float32 or SchemaType.Float64))
        {
            return CellType.Text;
        }

        // Files with semicolons usually have a decimal comma. Assume one if the field's type agrees: 1,250 in a field
        // with decimals, or 1.250 in a field of whole numbers.
        var typeSuggestsComma = cells.Ambiguous is { } number && number.Text.Contains(',') != isWhole;
        var prefersComma = table.Dialect.Separator == ';' && typeSuggestsComma;
        var defaultSign = prefersComma ? ',' : '.';
        var sign = cells.DecimalSign ?? _decimalSign ?? defaultSign;
        return new CellType(CellKind.Number, sign, Doubt: FindNumberWarning(cells, sign));
    }

    private static CellType KeepAsText(string reason) =>
        CellType.Text with { Doubt = $"stays as it is written: {reason}." };

    private static T? FindUnanimousValue<T>(IEnumerable<T?> values)
        where T : struct
    {
        var found = values.Where(value => value is not null).Distinct().Take(2).ToList();
        return found.Count == 1 ? found[0] : null;
    }

    /// <summary>
    /// Warns if the original text cannot be restored from the parsed values. The column still keeps its inferred type,
    /// because earlier files may already have used that type.
    /// </summary>
    private string? FindLossWarning(ColumnGuess cells, CellType type)
    {
        var (values, cell) = type.Kind switch
        {
            CellKind.Boolean => ("booleans", null),
            CellKind.Whole or CellKind.Number => ("numbers", cells.StyleOf(type.Point).Irregular),
            CellKind.Date => ("dates", cells.DateStyle.Irregular),
            _ when schemas.Types != FieldTypes.Plain && cells.DateStyle.Precise is { } precise =>
                ("milliseconds in UTC", precise),
            _ => ("times in UTC", cells.DateStyle.Irregular),
        };
        var lost = cell ?? cells.InconsistentWord;
        if (lost is null)
        {
            return null;
        }

        return $"is read as {values}, which do not keep how {lost} is written. To keep the texts, declare it as STRING in {SchemaConfig.Value}.";
    }

    private CellType InferNumberType(ColumnGuess cells)
    {
        if (cells.IsWhole)
        {
            return new CellType(CellKind.Whole, Doubt: FindNumberWarning(cells, '.'));
        }

        if (cells.Rounded is { } rounded)
        {
            return KeepAsText(
                $"{rounded} may be a code that a spreadsheet has rounded. Restore its digits, or set the type in {SchemaConfig.Value}");
        }

        if (cells.Code is { } code)
        {
            return KeepAsText($"{code} is more likely a code than a power of ten. {SchemaConfig.Value} decides");
        }

        char? defaultSign = table.Dialect.Separator == ',' ? '.' : null;
        var sign = cells.DecimalSign ?? _decimalSign ?? defaultSign;
        var hasFractions = cells.HasFractions(sign);
        if (cells.HasSpaces && !hasFractions)
        {
            // Digits in groups stay text, because company, account and telephone numbers are written that way too.
            return KeepAsText(
                $"groups of digits such as {cells.Formatted} may be codes or whole numbers. {SchemaConfig.Value} decides");
        }

        if (sign is null)
        {
            return KeepAsText(
                $"no cell shows whether the decimal sign is a point or a comma, for {cells.Ambiguous ?? cells.Formatted}. "
                    + $"{CsvConfig.Point} decides");
        }

        var kind = hasFractions ? CellKind.Number : CellKind.Whole;
        return new CellType(kind, sign.Value, Doubt: FindNumberWarning(cells, sign.Value));
    }

    private string? FindNumberWarning(ColumnGuess cells, char sign)
    {
        if (cells.Ambiguous is { } number && (cells.DecimalSign ?? _decimalSign) is null)
        {
            var reading = number.Text.Contains(sign) ? "decimals" : "thousands";
            return $"has numbers such as {number}, and no cell shows whether these are decimals or thousands. "
                + $"They are read as {reading}: {CsvConfig.Point} decides.";
        }

        if (cells.TrailingMinus is { } negative && schemas.Value is null)
        {
            return $"has {negative}, which is read as a negative number and may be a code: {SchemaConfig.Value} decides.";
        }

        return null;
    }

    private CellType InferDateType(ColumnGuess cells)
    {
        if (cells.FindDateFormat(_order) is not { } spelling)
        {
            return KeepAsText(
                $"day and month are unclear in {cells.First}. {SchemaConfig.DateFormats} decides, such as dd/MM/yyyy");
        }

        string? warning = null;
        if (spelling.HasShortYear && !schemas.Dates.IsUserFormat(spelling))
        {
            warning = $"has no year of four digits in {cells.First}. It is read as {spelling.Format}, with years from 1950 to 2049: "
                + $"{SchemaConfig.DateFormats} decides.";
        }

        var kind = spelling.HasTime ? CellKind.Timestamp : CellKind.Date;
        return new CellType(kind, Spelling: spelling, Doubt: warning);
    }
}
