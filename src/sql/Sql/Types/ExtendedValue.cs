namespace Milena.Sql.Types;

/// <summary>
/// A dialect-specific value that the standard representation of its SQL type cannot hold, such as a time with
/// microseconds.
/// </summary>
internal abstract record ExtendedValue
{
    /// <param name="other">A value of the same SQL type, in the standard or the extended representation.</param>
    public abstract int CompareTo(object other);
}
