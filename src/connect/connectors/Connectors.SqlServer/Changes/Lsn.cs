using System.Buffers.Binary;
using System.Globalization;

namespace Milena.Connectors.SqlServer;

/// <summary>
/// A log sequence number: a position in a database's log. The server compares its ten bytes as one number.
/// </summary>
internal readonly record struct Lsn(UInt128 Value)
{
    public const int Length = 10;

    public static bool operator <(Lsn left, Lsn right) => left.Value < right.Value;

    public static bool operator >(Lsn left, Lsn right) => left.Value > right.Value;

    public static bool operator <=(Lsn left, Lsn right) => left.Value <= right.Value;

    public static bool operator >=(Lsn left, Lsn right) => left.Value >= right.Value;

    /// <param name="text">Twenty hexadecimal digits, with or without colons.</param>
    /// <exception cref="FormatException">The text is not a valid log sequence number.</exception>
    public static Lsn Parse(string text)
    {
        if (text.Replace(":", "", StringComparison.Ordinal) is not { Length: 2 * Length } digits)
        {
            throw new FormatException($"'{text}' is no log sequence number such as 00000027:00000758:0005.");
        }

        return new Lsn(UInt128.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
    }

    public byte[] ToBytes()
    {
        var bytes = new byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Value);
        return bytes[^Length..];
    }

    /// <summary>Formats the number as Debezium does in offsets and records: <c>00000027:00000758:0005</c>.</summary>
    public override string ToString() =>
        Value.ToString("x20", CultureInfo.InvariantCulture).Insert(16, ":").Insert(8, ":");
}

/// <summary>The position of a row in the change tables, whose rows are sorted by these four columns.</summary>
/// <param name="Command">
/// The order of the changes within a transaction. <paramref name="Sequence"/> is not sufficient: an update of many keys
/// is logged as all deletes followed by all inserts, and each insert has the same sequence as its delete.
/// </param>
internal readonly record struct ChangePosition(Lsn Commit, int Command, Lsn Sequence, int Operation)
{
    public const int Delete = 1;
    public const int Insert = 2;
    public const int BeforeUpdate = 3;
    public const int AfterUpdate = 4;

    public static IComparer<ChangePosition> Order { get; } = Comparer<ChangePosition>.Create(
        (left, right) => left.Parts.CompareTo(right.Parts));

    private (UInt128, int, UInt128, int) Parts => (Commit.Value, Command, Sequence.Value, Operation);

    public static ChangePosition StartOf(Lsn commit) =>
        new(commit, Command: int.MinValue, Sequence: default, Operation: 0);
}
