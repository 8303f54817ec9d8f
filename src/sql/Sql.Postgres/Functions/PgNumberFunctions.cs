using System.Numerics;
using Milena.Sql.Postgres.Analysis;

namespace Milena.Sql.Postgres.Functions;

/// <summary>
/// PostgreSQL's mathematical functions, and its numeric operators other than binary +, -, *, / and %.
/// </summary>
internal static class PgNumberFunctions
{
    private static readonly string[] SizeUnits = ["bytes", "kB", "MB", "GB", "TB", "PB"];

    public static void AddTo(PgFunctions all)
    {
        AddIntegerFunctions(all, PgTypes.Smallint, bits: 16);
        AddIntegerFunctions(all, SqlType.Integer, bits: 32);
        AddIntegerFunctions(all, SqlType.Bigint, bits: 64);
        AddDoubleFunctions(all);
        AddNumericFunctions(all);
        foreach (var type in new[] { "int2", "int4", "int8", "numeric", "float4", "float8" })
        {
            all.Add($"+({type}) {type}", (object number) => number);
        }

        all.Add<long>("pg_size_pretty(int8) text", bytes => FormatSize(bytes));
        all.Add<object>("pg_size_pretty(numeric) text", bytes => FormatSize(Decimals.Unscaled(bytes, 0)));
        all.Add(
            "to_char(numeric, text) text", (object number, string pattern) => PgNumberPattern.Format(number, pattern));
        all.Add(
            "to_char(int8, text) text",
            (long number, string pattern) => PgNumberPattern.Format((decimal)number, pattern));
        all.Add(
            "to_char(int4, text) text",
            (int number, string pattern) => PgNumberPattern.Format((decimal)number, pattern));
        all.Add(
            "to_char(float8, text) text",
            (double number, string pattern) => PgNumberPattern.Format(PgNumbers.FromDouble(number, 15), pattern));
    }

    private static void AddIntegerFunctions(PgFunctions all, SqlType type, int bits)
    {
        var name = PgTypes.NameOf(type);
        object NarrowToType(Int128 number)
        {
            if (number < long.MinValue || number > long.MaxValue)
            {
                throw PgCasts.CreateOutOfRangeError(type);
            }

            return PgCasts.BoxInteger((long)number, type);
        }

        void AddUnary(string operation, Func<Int128, Int128> map) =>
            all.Add($"{operation}({name}) {name}", (object x) => NarrowToType(map(PgCasts.ToInt64(x))));
        void AddBinary(string operation, string rightType, Func<long, long, Int128> map) =>
            all.Add(
                $"{operation}({name}, {rightType}) {name}",
                (object x, object y) => NarrowToType(map(PgCasts.ToInt64(x), PgCasts.ToInt64(y))));
        AddUnary("-", x => -x);
        AddUnary("~", x => ~x);
        AddUnary("@", Int128.Abs);
        AddUnary("abs", Int128.Abs);
        AddBinary("&", name, (x, y) => x & y);
        AddBinary("|", name, (x, y) => x | y);
        AddBinary("#", name, (x, y) => x ^ y);

        // A left shift silently discards the bits that overflow the type. The shift is computed in 64 bits, so the
        // result is shifted left and back by the unused bits to discard them.
        var shiftMask = Math.Max(bits, 32) - 1;
        var unusedBits = 64 - bits;
        AddBinary("<<", "int4", (x, y) => x << (int)(y & shiftMask) << unusedBits >> unusedBits);
        AddBinary(">>", "int4", (x, y) => x >> (int)(y & shiftMask));
        AddBinary("gcd", name, (x, y) => (Int128)BigInteger.GreatestCommonDivisor(x, y));
        AddBinary(
            "lcm",
            name,
            (x, y) => x == 0 ? 0 : Int128.Abs((Int128)x * y) / (Int128)BigInteger.GreatestCommonDivisor(x, y));
    }

    private static void AddDoubleFunctions(PgFunctions all)
    {
        var functions = new (string Names, Func<double, double> Map)[]
        {
            ("-", x => -x),
            ("@", Math.Abs),
            ("abs", Math.Abs),
            ("round", Math.Round),
            ("trunc", Math.Truncate),
            ("floor", Math.Floor),
            ("ceil|ceiling", Math.Ceiling),
            ("sign", x => Math.Sign(x)),
            ("sqrt", ComputeSquareRoot),
            ("|/", ComputeSquareRoot),
            ("cbrt", Math.Cbrt),
            ("||/", Math.Cbrt),
            ("exp", Math.Exp),
            ("ln", x => Math.Log(CheckLogArgument(x, x.CompareTo(0)))),
            ("log|log10", x => Math.Log10(CheckLogArgument(x, x.CompareTo(0)))),
            ("degrees", x => x / (Math.PI / 180)),
            ("radians", x => x * (Math.PI / 180)),
            ("sin", Math.Sin),
            ("cos", Math.Cos),
            ("tan", Math.Tan),
            ("asin", Math.Asin),
            ("acos", Math.Acos),
            ("atan", Math.Atan),
            ("sinh", Math.Sinh),
            ("cosh", Math.Cosh),
            ("tanh", Math.Tanh),
        };
        foreach (var (names, map) in functions)
        {
            all.Add($"{names}(float8) float8", (double x) => ApplyDoubleFunction(names, map, x));
        }

        all.Add("-(float4) float4", (double x) => -x);
        all.Add("abs(float4) float4", (double x) => Math.Abs(x));
        all.Add("atan2(float8, float8) float8", (double y, double x) => Math.Atan2(y, x));
        all.Define("pi() float8", (_, _) => Math.PI);
        all.Define("random() float8", (_, _) => Random.Shared.NextDouble(), isVolatile: true);
        foreach (var name in new[] { "^", "power|pow" })
        {
            all.Add($"{name}(float8, float8) float8", (double x, double y) =>
            {
                var sign = double.IsNaN(x) ? 1 : Math.Sign(x);
                CheckPowerArguments(sign, isNegativePower: y < 0, isWhole: !double.IsFinite(y) || double.IsInteger(y));
                return PgArithmetic.CheckOverflow(Math.Pow(x, y), x, y);
            });
            all.Add($"{name}(numeric, numeric) numeric", (object x, object y) =>
            {
                CheckPowerArguments(
                    PgNumbers.SignOf(x),
                    PgNumbers.SignOf(y) < 0,
                    isWhole: Decimals.Compare(PgNumbers.Round(y, 0), y) == 0);
                return PgPowers.Power(x, y);
            });
        }

        // 17 significant digits are enough to tell any two doubles apart.
        all.Add("width_bucket(float8, float8, float8, int4) int4", (double x, double low, double high, int count) =>
            ComputeWidthBucket(
                PgNumbers.FromDouble(Math.Clamp(x, double.MinValue, double.MaxValue), 17),
                PgNumbers.FromDouble(low, 17),
                PgNumbers.FromDouble(high, 17),
                count));
    }

    private static double ApplyDoubleFunction(string name, Func<double, double> function, double x)
    {
        if (double.IsNaN(x))
        {
            return name == "sign" ? 0 : x;
        }

        var result = function(x);
        if (double.IsNaN(result))
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "input is out of range");
        }

        return PgArithmetic.CheckOverflow(result, x);
    }

    private static void AddNumericFunctions(PgFunctions all)
    {
        all.Add<object>("-(numeric) numeric", Decimals.Negate);
        all.Add<object>("@(numeric) numeric", Abs);
        all.Add<object>("abs(numeric) numeric", Abs);
        all.Add("sign(numeric) numeric", (object x) => (decimal)PgNumbers.SignOf(x));
        all.Add("round(numeric) numeric", (object x) => PgNumbers.Round(x, 0));
        all.Add("round(numeric, int4) numeric", (object x, int places) => PgNumbers.Round(x, places));
        all.Add("trunc(numeric) numeric", (object x) => PgNumbers.Round(x, 0, Rounding.TowardZero));
        all.Add(
            "trunc(numeric, int4) numeric", (object x, int places) => PgNumbers.Round(x, places, Rounding.TowardZero));
        all.Add("floor(numeric) numeric", (object x) => PgNumbers.Round(x, 0, Rounding.Floor));
        all.Add("ceil|ceiling(numeric) numeric", (object x) => PgNumbers.Round(x, 0, Rounding.Ceiling));
        all.Add(
            "div(numeric, numeric) numeric",
            (object x, object y) => PgNumbers.DivideToScale(x, y, 0, Rounding.TowardZero));
        all.Add("scale(numeric) int4", (object x) => PgNumbers.ScaleOf(x));
        all.Add(
            "trim_scale(numeric) numeric",
            (object x) => PgNumbers.ScaleOf(x) > 0 ? Decimals.Parse(Decimals.Format(x, 0).TrimEnd('0')) : x);
        all.Add<object>("sqrt(numeric) numeric", ComputeNumericSquareRoot);
        all.Add<object>("exp(numeric) numeric", PgPowers.Exp);
        all.Add("ln(numeric) numeric", (object x) => PgPowers.Ln(CheckLogArgument(x, PgNumbers.SignOf(x))));
        all.Add(
            "log|log10(numeric) numeric", (object x) => PgPowers.Log(10m, CheckLogArgument(x, PgNumbers.SignOf(x))));
        all.Add("log(numeric, numeric) numeric", (object logBase, object x) =>
            PgPowers.Log(
                CheckLogArgument(logBase, PgNumbers.SignOf(logBase)), CheckLogArgument(x, PgNumbers.SignOf(x))));
        all.Add(
            "width_bucket(numeric, numeric, numeric, int4) int4",
            (object x, object low, object high, int count) => ComputeWidthBucket(x, low, high, count));
    }

    private static object Abs(object number) => PgNumbers.SignOf(number) < 0 ? Decimals.Negate(number) : number;

    private static double ComputeSquareRoot(double number)
    {
        if (number >= 0)
        {
            return Math.Sqrt(number);
        }

        throw CreateNegativeRootError();
    }

    private static object ComputeNumericSquareRoot(object number)
    {
        if (PgNumbers.SignOf(number) >= 0)
        {
            return PgPowers.Sqrt(number);
        }

        throw CreateNegativeRootError();
    }

    private static SqlException CreateNegativeRootError() =>
        SqlError.Of(SqlError.InvalidArgumentForPower, "a number below zero has no square root");

    private static T CheckLogArgument<T>(T number, int sign)
    {
        if (sign <= 0)
        {
            var argument = sign == 0 ? "zero" : "a negative number";
            throw SqlError.Of(SqlError.InvalidArgumentForLogarithm, $"cannot take logarithm of {argument}");
        }

        return number;
    }

    private static void CheckPowerArguments(int sign, bool isNegativePower, bool isWhole)
    {
        if (sign == 0 && isNegativePower)
        {
            throw SqlError.Of(SqlError.InvalidArgumentForPower, "a negative power of zero divides by zero");
        }

        if (sign < 0 && !isWhole)
        {
            throw SqlError.Of(
                SqlError.InvalidArgumentForPower, "a number below zero can only be raised to a whole power");
        }
    }

    private static int ComputeWidthBucket(object value, object low, object high, int count)
    {
        if (count <= 0 || Decimals.Compare(low, high) == 0)
        {
            throw SqlError.Of("2201G", "width_bucket needs at least one bucket, and two different bounds");
        }

        var scaledDistance = PgNumbers.Multiply(PgNumbers.Subtract(value, low), count);
        var range = PgNumbers.Subtract(high, low);
        var bucketIndex = PgNumbers.DivideToScale(scaledDistance, range, 0, Rounding.Floor);

        // Buckets count from 1. Values outside the bounds get 0 or count + 1.
        return (int)(BigInteger.Clamp(Decimals.Unscaled(bucketIndex, 0), -1, count) + 1);
    }

    /// <summary>
    /// Formats a size, switching to the next larger unit when the number reaches 10,240. Halves round away from zero.
    /// </summary>
    private static string FormatSize(BigInteger bytes)
    {
        var unit = 0;
        var size = bytes;
        while (BigInteger.Abs(size) >= 10_240 && unit < SizeUnits.Length - 1)
        {
            unit++;
            size = Decimals.Divide(bytes, BigInteger.One << (10 * unit), Rounding.HalfAway);
        }

        return FormattableString.Invariant($"{size} {SizeUnits[unit]}");
    }
}
