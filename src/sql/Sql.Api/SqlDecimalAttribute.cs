namespace Milena.Sql.Api;

/// <summary>The digits of a <see cref="decimal"/>. A parameter without it takes every <c>DECIMAL</c>; a result without it has the type of the first such parameter.</summary>
/// <param name="precision">How many digits there are in all.</param>
/// <param name="scale">How many of them stand behind the point.</param>
[AttributeUsage(AttributeTargets.Parameter | AttributeTargets.ReturnValue)]
public sealed class SqlDecimalAttribute(int precision, int scale) : Attribute
{
    public int Precision => precision;

    public int Scale => scale;
}
