namespace Milena.Sql.Types;

/// <summary>
/// A dialect's form for a value that the form of records cannot hold, such as a time with microseconds.
/// </summary>
internal abstract record ExtendedValue
{
    /// <param name="other">A value of the same type, in either form.</param>
    public abstract int CompareTo(object other);
}
