namespace Milena.Sql.Api;

/// <summary>
/// The precision and scale of a <see cref="decimal"/>. A parameter without this attribute accepts any <c>DECIMAL</c>. A
/// result without it has the type of the first such parameter.
/// </summary>
/// <param name="precision">The total number of digits.</param>
/// <param name="scale">The number of digits after the decimal point.</param>
[AttributeUsage(AttributeTargets.Parameter | AttributeTargets.ReturnValue)]
public sealed class SqlDecimalAttribute(int precision, int scale) : Attribute
{
    /// <summary>The total number of digits.</summary>
    public int Precision => precision;

    /// <summary>The number of digits after the decimal point.</summary>
    public int Scale => scale;
}
