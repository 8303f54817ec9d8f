namespace Milena.Sql.Formats;

/// <summary>The value of one field does not fit its type.</summary>
internal sealed class FieldException : FormatException
{
    private FieldException(string field, SqlType type, Exception cause)
        : base($"{field}: {cause.Message}", cause)
    {
        Field = field;
        Type = type;
    }

    /// <summary>The path to the field, such as <c>PARCEL->WEIGHT</c>.</summary>
    public string Field { get; }

    public SqlType Type { get; }

    /// <summary>Whether a conversion error means that the value is invalid.</summary>
    public static bool IsCausedByValue(Exception error) =>
        error is FormatException or ArithmeticException or ArgumentException or InvalidCastException;

    /// <param name="error">The cause. If it is the error of a nested field, the two field paths are joined.</param>
    public static FieldException Of(string field, SqlType type, Exception error)
    {
        if (error is FieldException inner)
        {
            return new FieldException($"{field}->{inner.Field}", inner.Type, inner.InnerException!);
        }

        return new FieldException(field, type, error);
    }

    /// <summary>Converts the value of a field, and names the field if that fails.</summary>
    public static TResult Convert<T, TResult>(string field, SqlType type, T value, Func<T, TResult> convert)
    {
        try
        {
            return convert(value);
        }
        catch (Exception e) when (IsCausedByValue(e))
        {
            throw Of(field, type, e);
        }
    }
}
