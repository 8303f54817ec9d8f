using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Decides whether a row is the header. Each of its cells is compared with the column below it, and votes for "header"
/// or for "data".
/// </summary>
/// <param name="fields">The fields of the user's schema; empty if there is none.</param>
internal sealed class HeaderGuess(IReadOnlyList<Field> fields, DateNotations dates)
{
    /// <summary>
    /// Common names of columns. If all columns hold text, types cannot distinguish the header from data, but these
    /// words can.
    /// </summary>
    private static readonly FrozenSet<string> CommonColumnNames = FrozenSet.Create(
        "id", "key", "value", "code", "name", "firstname", "lastname", "fullname", "surname", "user", "username",
        "email", "phone", "address",
        "street", "zip", "postcode", "city", "state", "region", "country", "company", "customer", "department", "role",
        "product", "item", "sku",
        "category", "type", "status", "title", "description", "text", "comment", "url", "date", "amount", "price",
        "quantity");

    /// <param name="rows">The first rows of the file.</param>
    /// <param name="at">The index of the row in question.</param>
    public (bool IsHeader, bool IsUnambiguous) ClassifyRow(IReadOnlyList<string[]> rows, int at)
    {
        var row = rows[at];
        var filled = row.Count(cell => cell.Length > 0);
        var fieldMatches = row.Count(IsField);
        var possibleMatches = Math.Min(fields.Count, filled);
        if (fieldMatches * 2 > possibleMatches)
        {
            return (IsHeader: true, IsUnambiguous: true);
        }

        // Concatenated files repeat their header. Leave such copies out of the rows that this row is compared with.
        var isUnique = row.Distinct().Count() == row.Length;
        var votes = CountVotes(row, [.. rows.Skip(at + 1).Where(other => !isUnique || !IsCopyOfHeader(other, row))]);
        var guess = WeighVotes(row, votes);
        if (fields.Count == 0)
        {
            return guess;
        }

        var seemsHeader = guess.IsHeader && guess.IsUnambiguous;
        if (fieldMatches > 0)
        {
            var isHeader = fieldMatches * 2 == possibleMatches || seemsHeader;
            return (isHeader, IsUnambiguous: guess.IsUnambiguous && guess.IsHeader == isHeader);
        }

        // A row that has none of the schema's names is data, unless its cells do not fit the schema's types or are all
        // common column names.
        var violatesSchema = votes.Mismatches.Any(i => i < fields.Count && fields[i].Schema.Type != SchemaType.String);
        var isUnlikelyData = violatesSchema || row.Count(IsCommonColumnName) == filled;
        return (IsHeader: seemsHeader && isUnlikelyData, IsUnambiguous: guess.IsUnambiguous && !guess.IsHeader);
    }

    /// <summary>Whether there is a schema, and the row has none of its names.</summary>
    public bool LacksFields(string[] row) => fields.Count > 0 && !row.Any(IsField);

    /// <summary>Whether most cells of a row are usual names of columns, or fields of the schema.</summary>
    public bool HasKnownNames(string[] row) =>
        row.Count(cell => IsCommonColumnName(cell) || IsField(cell)) * 2 > row.Count(cell => cell.Length > 0);

    /// <summary>Whether a row is a word and a date, as reports have above their tables.</summary>
    public bool IsDateline(string[] row) =>
        row.Where(cell => cell.Length > 0).ToList() is [_, var date]
        && dates.Match(dates.All, Encoding.UTF8.GetBytes(date)) != 0;

    /// <summary>Whether a row has several years, as the headers of statistics do.</summary>
    public static bool HasYears(string[] row) =>
        row.Count(cell => long.TryParse(cell, CultureInfo.InvariantCulture, out var year) && IsYear(year)) > 1;

    private static (bool IsHeader, bool IsUnambiguous) WeighVotes(string[] row, Votes votes)
    {
        var filled = row.Count(cell => cell.Length > 0);
        var areYearsInOrder = votes.Years is [var year, var next, ..] && Math.Abs(next - year) == 1;
        var headerVotes = votes.Names + votes.OtherKinds;
        if (areYearsInOrder)
        {
            headerVotes += votes.Years.Count;
        }

        var dataVotes = votes.Repeats + votes.Codes + votes.Values.Count;
        if (!votes.HasUniqueYears)
        {
            dataVotes += votes.Years.Count;
        }

        if (dataVotes == 0)
        {
            return (IsHeader: true, IsUnambiguous: headerVotes > 0 || votes.UsualNames * 2 > filled);
        }

        if (headerVotes > dataVotes)
        {
            return (IsHeader: true, IsUnambiguous: votes.Values.Count == 0);
        }

        // Data may contain common column names too. If all cells look like names, they outweigh one vote for data. The
        // result is sure only if some cell also differs in type from its column.
        var nameVotes = headerVotes + votes.UsualNames;
        var isUnanimous = nameVotes == filled && filled > 1 && dataVotes == 1;
        var hasNameMajority = headerVotes > 0 && nameVotes > dataVotes;
        if (isUnanimous || hasNameMajority)
        {
            return (IsHeader: true, IsUnambiguous: isUnanimous && headerVotes > 0);
        }

        // Numbers can be column names too, such as the sizes 36, 38, 40. Such numbers are sorted, and are not in the
        // first column.
        var steps = votes.Values.Contains(0) ? null : ComputeSteps(row, votes.Values);
        if (steps is null || !IsMonotonic(steps))
        {
            return (IsHeader: false, IsUnambiguous: nameVotes == 0 && votes.Years.Count < 2);
        }

        var isSeries = steps.Count > 0 && (headerVotes > 0 || IsUnusuallyEven(steps));
        return (IsHeader: isSeries, IsUnambiguous: false);

        static bool IsMonotonic(List<double> steps) => steps.All(step => step > 0) || steps.All(step => step < 0);

        static bool IsEven(List<double>? steps) => steps is { Count: >= 2 } && steps.Distinct().Count() == 1;

        // Even steps count only if at most a quarter of the rows below have them too.
        bool IsUnusuallyEven(List<double> steps) =>
            IsEven(steps)
            && votes.Below.Count(other => IsEven(ComputeSteps(other, votes.Values))) * 4 <= votes.Below.Count;
    }

    /// <returns>
    /// The differences between the numbers in the given cells; null if one of the cells is no number.
    /// </returns>
    private static List<double>? ComputeSteps(string[] row, List<int> cells)
    {
        var numbers = new List<double>();
        foreach (var index in cells)
        {
            if (!double.TryParse(
                row.ElementAtOrDefault(index)?.Replace(',', '.'),
                NumberStyles.Float,
                CultureInfo.InvariantCulture,
                out var number))
            {
                return null;
            }

            numbers.Add(number);
        }

        return [.. numbers.Zip(numbers.Skip(1), (number, next) => next - number)];
    }

    private static bool IsCommonColumnName(string cell) => CommonColumnNames.Contains(FieldNames.Simplify(cell));

    private static bool IsYear(long number) => number is >= 1800 and <= 2200;

    private static bool IsCode(string cell) => cell.Any(char.IsAsciiDigit) && !cell.Any(char.IsLetter);

    /// <summary>
    /// Whether a row is a copy of the header. In concatenated files a copy may begin with a byte order mark. The parser
    /// then keeps the quotes of its first cell, so that cell is not compared.
    /// </summary>
    private static bool IsCopyOfHeader(string[] other, string[] header)
    {
        var startsWithByteOrderMark = other is [['\uFEFF', ..], ..];
        if (startsWithByteOrderMark)
        {
            return other.Skip(1).SequenceEqual(header.Skip(1));
        }

        return other.SequenceEqual(header);
    }

    private bool IsField(string cell) => fields.Any(field =>
        field.Name.Equals(cell, StringComparison.OrdinalIgnoreCase) || FieldNames.AreAlike(field.Name, cell));

    private Votes CountVotes(string[] row, List<string[]> below)
    {
        var votes = new Votes(below);
        for (var i = 0; i < row.Length; i++)
        {
            var text = row[i];
            var cell = new ColumnGuess(dates);
            var column = new ColumnGuess(dates);
            var others = below.Where(other => i < other.Length).Select(other => other[i]).ToList();
            cell.Add(Encoding.UTF8.GetBytes(text), line: 0);
            others.ForEach(other => column.Add(Encoding.UTF8.GetBytes(other), line: 0));
            var isDate = cell.Dates.AllCellsFit && !cell.Numbers.AllCellsFit;
            if (cell.IsText)
            {
                var isWord = text.Any(char.IsLetter) && cell.First is not null && text is not ['#', .., '!' or '?'];
                AddTextVotes(votes, i, text, isWord, column, others);
            }
            else if (long.TryParse(text, CultureInfo.InvariantCulture, out var year)
                && IsYear(year)
                && !IsYear(column.MinInteger))
            {
                votes.Years.Add(year);
            }
            else if (isDate && column.MajorityKind is not null && !column.Dates.IsMajority)
            {
                votes.OtherKinds++;
                votes.Mismatches.Add(i);
            }
            else
            {
                votes.Values.Add(i);
            }
        }

        return votes;
    }

    /// <param name="others">The cells below the text.</param>
    private void AddTextVotes(Votes votes, int index, string text, bool isWord, ColumnGuess column, List<string> others)
    {
        var isRepeated = text.Length > 0 && column.IsText && others.Contains(text);
        if (isRepeated)
        {
            votes.Repeats++;
        }
        else if (column.IsText && IsCode(text) && others.Any(other => other.Length == text.Length && IsCode(other)))
        {
            votes.Codes++;
        }

        if (isWord && !isRepeated && column.MajorityKind is not null)
        {
            votes.Names++;
            votes.Mismatches.Add(index);
        }
        else if (IsCommonColumnName(text) || IsField(text))
        {
            var usualNamesBelow = others.Count(other => other != text && IsCommonColumnName(other));
            if (usualNamesBelow * 2 <= others.Count)
            {
                votes.UsualNames++;
            }
        }
    }

    /// <summary>Counts the cells of a row by the evidence that they give for a header or for data.</summary>
    /// <param name="Below">The rows below the row in question.</param>
    private sealed record Votes(List<string[]> Below)
    {
        /// <summary>Words above numbers, dates or booleans. They speak for a header.</summary>
        public int Names { get; set; }

        /// <summary>Dates above numbers or booleans. They speak for a header.</summary>
        public int OtherKinds { get; set; }

        /// <summary>The positions of <see cref="Names"/> and <see cref="OtherKinds"/>.</summary>
        public List<int> Mismatches { get; } = [];

        /// <summary>Usual names above other texts. They speak for a header, but weakly.</summary>
        public int UsualNames { get; set; }

        /// <summary>Years above columns that do not hold years. Statistical tables have a column per year.</summary>
        public List<long> Years { get; } = [];

        public bool HasUniqueYears => Years.Distinct().Count() == Years.Count;

        /// <summary>Texts that occur again in their column. They speak for data.</summary>
        public int Repeats { get; set; }

        /// <summary>
        /// Non-numeric digit strings, such as postal codes, above others of the same length. They indicate data.
        /// </summary>
        public int Codes { get; set; }

        /// <summary>The positions of all other numbers, dates and booleans. They speak for data.</summary>
        public List<int> Values { get; } = [];
    }
}
