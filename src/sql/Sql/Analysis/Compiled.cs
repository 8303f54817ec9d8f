using Milena.Sql.Types;

namespace Milena.Sql.Analysis;

/// <summary>An expression that is ready to be asked.</summary>
/// <param name="Type">Null for NULL.</param>
/// <param name="Evaluate">Gets the values of the scope's columns.</param>
internal sealed record Compiled(SqlType? Type, Func<object?[], object?> Evaluate)
{
    /// <summary>As another type.</summary>
    /// <param name="isExact">Whether numbers that the type cannot hold are refused.</param>
    /// <exception cref="SqlException">There is no way from one to the other.</exception>
    public Compiled As(SqlType type, bool isExact = false)
    {
        if (Type is null || Type == type)
        {
            return this with { Type = type };
        }

        var cast = Casts.Find(Type, type, isExact) ?? throw new SqlException($"Cast of {Type} to {type} is not supported");
        return new Compiled(type, row => Evaluate(row) is { } value ? cast(value) : null);
    }

    /// <summary>Null where it cannot be computed, so that what stands around it can.</summary>
    public Compiled OrNull() => this with
    {
        Evaluate = row =>
        {
            try
            {
                return Evaluate(row);
            }
            catch (Exception e) when (e is ArithmeticException or FormatException or ArgumentException or InvalidCastException or System.Text.RegularExpressions.RegexMatchTimeoutException)
            {
                return null;
            }
        },
    };
}
