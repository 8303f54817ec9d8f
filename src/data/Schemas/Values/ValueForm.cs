using System.Numerics;

namespace Milena.Schemas;

/// <summary>
/// Defines how a component that uses the codecs (Connect or SQL) represents the values that have no single .NET type:
/// structs, decimals, dates and times.
/// </summary>
/// <remarks>
/// All other values are the same for every user: bool, int, long, float, double, string, byte[], a list, and a
/// dictionary with keys of the type object. Methods throw <see cref="FormatException"/> for a value that the form
/// cannot hold.
/// </remarks>
internal abstract class ValueForm(TypeRules rules)
{
    /// <summary>The <see cref="DateOnly.DayNumber"/> of 1970-01-01.</summary>
    public const int EpochDay = 719_162;

    public TypeRules Rules => rules;

    /// <summary>Called when null is written to a field that readers then see as 0 or empty.</summary>
    public virtual void ReportZeroForNull(string field)
    {
    }

    /// <summary>Called when an unsigned number is read as a negative one.</summary>
    public virtual void ReportNegativeNumber(string field)
    {
    }

    /// <summary>Creates a struct from its field values.</summary>
    /// <param name="type">A struct or a choice.</param>
    /// <param name="fields">The values in the order of the type's fields. The form may keep the array.</param>
    public abstract object OfFields(DataType type, object?[] fields);

    /// <summary>Creates a small integer, date, time or timestamp from its encoded number.</summary>
    /// <param name="type">An integer of 8 or 16 bits, a date in days, or a time or timestamp in milliseconds.</param>
    /// <param name="ticks">The part of a time below a millisecond, in units of 100 ns.</param>
    public abstract object OfNumber(DataType type, long number, int ticks = 0);

    /// <summary>Creates a decimal from its unscaled value.</summary>
    /// <param name="unscaled">The digits as a big-endian integer.</param>
    /// <param name="scale">The scale that the data itself states; null if only the type has a scale.</param>
    public abstract object OfDecimal(DataType type, ReadOnlySpan<byte> unscaled, int? scale);

    public abstract bool IsStruct(object value);

    /// <param name="value">A struct.</param>
    /// <param name="position">The position of the field in <paramref name="type"/>.</param>
    /// <returns>False if the struct does not set the field, so that the schema's default applies.</returns>
    public abstract bool TryGetField(DataType type, object value, int position, out object? field);

    /// <summary>Gets the alternative that is set in a union or oneof (<see cref="DataKind.Choice"/>).</summary>
    /// <param name="name">The name of the alternative; null if the choice has no value.</param>
    /// <returns>False if the value is not a choice.</returns>
    public abstract bool TryGetChoice(DataType type, object value, out string? name, out object? chosen);

    /// <summary>The name of a struct's own schema; null for none.</summary>
    public virtual string? NameOf(object value) => null;

    /// <summary>The reverse of <see cref="OfNumber"/>, for dates and times.</summary>
    /// <param name="type">The type that the value is written as.</param>
    /// <returns>The kind of the value; null if it is not a date or time.</returns>
    public abstract DataKind? FindTime(DataType type, object value, out long number, out int ticks);

    public abstract bool IsDecimal(object value);

    /// <returns>The unscaled value of a decimal at this scale; null if the value is not a decimal.</returns>
    public abstract BigInteger? FindUnscaled(object value, int scale);

    /// <summary>Describes a value for an error message.</summary>
    public abstract string Describe(object value);
}
