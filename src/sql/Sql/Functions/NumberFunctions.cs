namespace Milena.Sql.Functions;

internal static class NumberFunctions
{
    private const double KilometersOfRadius = 6371;
    private const double MilesOfRadius = 3959;
    private const long MaxSeries = 1_000_000;

    private static readonly (string Name, string Description, Func<double, double> Call)[] OfDoubles =
    [
        ("ACOS", "The arc cosine, in radians.", Math.Acos),
        ("ASIN", "The arc sine, in radians.", Math.Asin),
        ("ATAN", "The arc tangent, in radians.", Math.Atan),
        ("CBRT", "The cube root.", CubeRoot),
        ("COS", "The cosine of an angle in radians.", Math.Cos),
        ("COSH", "The hyperbolic cosine.", Math.Cosh),
        ("COT", "The cotangent of an angle in radians.", value => 1 / Math.Tan(value)),
        ("DEGREES", "An angle in radians as degrees.", value => value * 180 / Math.PI),
        ("EXP", "Euler's number raised to a power.", Math.Exp),
        ("LN", "The natural logarithm.", Math.Log),
        ("RADIANS", "An angle in degrees as radians.", value => Radians(value)),
        ("SIN", "The sine of an angle in radians.", Math.Sin),
        ("SINH", "The hyperbolic sine.", Math.Sinh),
        ("SQRT", "The square root.", Math.Sqrt),
        ("TAN", "The tangent of an angle in radians.", Math.Tan),
        ("TANH", "The hyperbolic tangent.", Math.Tanh),
    ];

    public static void AddTo(FunctionCatalog catalog)
    {
        foreach (var (name, description, call) in OfDoubles)
        {
            catalog.Define(name, description).Form("value DOUBLE -> DOUBLE", arguments => call((double)arguments[0]!));
        }

        // The smallest integer has no positive counterpart, so ABS returns it unchanged.
        catalog.Define("ABS", "A number without its sign.")
            .Form("value INTEGER -> INTEGER", arguments => (int)arguments[0]! is < 0 and var value ? unchecked(-value) : arguments[0])
            .Form("value BIGINT -> BIGINT", arguments => (long)arguments[0]! is < 0 and var value ? unchecked(-value) : arguments[0])
            .Form("value DOUBLE -> DOUBLE", arguments => Math.Abs((double)arguments[0]!))
            .Form("value DECIMAL -> DECIMAL", arguments => Decimals.Compare(arguments[0]!, 0m) < 0 ? Decimals.Negate(arguments[0]!) : arguments[0]);
        AddWhole(catalog, "CEIL", "The smallest whole number that is not below a number.", Math.Ceiling, Rounding.Ceiling);
        AddWhole(catalog, "FLOOR", "The largest whole number that is not above a number.", Math.Floor, Rounding.Floor);
        catalog.Define("SIGN", "1 for a positive number, -1 for a negative one, 0 for zero.")
            .Form("value INTEGER -> INTEGER", arguments => Math.Sign((int)arguments[0]!))
            .Form("value BIGINT -> INTEGER", arguments => Math.Sign((long)arguments[0]!))
            .Form("value DOUBLE -> INTEGER", arguments => arguments[0] is double.NaN ? 0 : Math.Sign((double)arguments[0]!));
        AddRounding(
            catalog,
            "ROUND",
            "Rounds to a number of decimal places, 0 unless given; a negative number rounds before the point. Halves are rounded up.",
            Rounding.HalfUp);
        AddRounding(
            catalog,
            "TRUNC",
            "Cuts off all but a number of decimal places, 0 unless given; a negative number cuts before the point.",
            Rounding.TowardZero);
        catalog.Define("POWER", "A number raised to a power.")
            .Form("base DOUBLE, exponent DOUBLE -> DOUBLE", arguments => Math.Pow((double)arguments[0]!, (double)arguments[1]!));
        catalog.Define("ATAN2", "The angle of the point (x, y), in radians.")
            .Form("y DOUBLE, x DOUBLE -> DOUBLE", arguments => Math.Atan2((double)arguments[0]!, (double)arguments[1]!));
        catalog.Define("LOG", "The natural logarithm, or that to a base.")
            .Form("value DOUBLE -> DOUBLE", arguments => Math.Log((double)arguments[0]!))
            .Form(
                "base DOUBLE, value DOUBLE -> DOUBLE",
                arguments => (double)arguments[0]! is <= 0 or 1 ? double.NaN : Math.Log((double)arguments[1]!) / Math.Log((double)arguments[0]!));
        catalog.Define("PI", "The number pi.").Form(" -> DOUBLE", _ => Math.PI);
        catalog.Define("RANDOM", "A random number of at least 0 and below 1.").Form(" -> DOUBLE", _ => Random.Shared.NextDouble());
        catalog.Define("GREATEST", "The largest of several values of one type; nulls are ignored.")
            .Form(
                "first ORDERED, values ORDERED... -> ORDERED",
                arguments => Best(arguments, 1),
                takesNull: true,
                resultOf: types => OneType("GREATEST", types));
        catalog.Define("LEAST", "The smallest of several values of one type; nulls are ignored.")
            .Form(
                "first ORDERED, values ORDERED... -> ORDERED",
                arguments => Best(arguments, -1),
                takesNull: true,
                resultOf: types => OneType("LEAST", types));
        catalog.Define(
            "GENERATE_SERIES",
            "An array of the whole numbers from one to another, both included, with a step between them, 1 or -1 unless given.",
            category: "ARRAY")
            .Form(
                "from INTEGER, to INTEGER -> ARRAY<INTEGER>",
                arguments => Series((int)arguments[0]!, (int)arguments[1]!, null, number => (int)number))
            .Form("from BIGINT, to BIGINT -> ARRAY<BIGINT>", arguments => Series((long)arguments[0]!, (long)arguments[1]!, null, number => number))
            .Form(
                "from INTEGER, to INTEGER, step INTEGER -> ARRAY<INTEGER>",
                arguments => Series((int)arguments[0]!, (int)arguments[1]!, (int)arguments[2]!, number => (int)number))
            .Form(
                "from BIGINT, to BIGINT, step INTEGER -> ARRAY<BIGINT>",
                arguments => Series((long)arguments[0]!, (long)arguments[1]!, (int)arguments[2]!, number => number));
        catalog.Define(
            "GEO_DISTANCE", "The distance of two points on earth, given as latitude and longitude in degrees, in kilometers (KM) or miles (MI).")
            .Form("lat1 DOUBLE, lon1 DOUBLE, lat2 DOUBLE, lon2 DOUBLE -> DOUBLE", arguments => Distance(arguments, "KM"))
            .Form(
                "lat1 DOUBLE, lon1 DOUBLE, lat2 DOUBLE, lon2 DOUBLE, unit STRING -> DOUBLE",
                arguments => Distance(arguments, (string?)arguments[4] ?? "KM"),
                takesNull: true);
    }

    /// <summary>The cube root. It is exact if the root is an integer, which the system's library may miss in the last digit.</summary>
    private static double CubeRoot(double value)
    {
        var root = Math.Cbrt(value);
        var whole = Math.Round(root);
        return whole * whole * whole == value ? whole : root;
    }

    private static void AddWhole(FunctionCatalog catalog, string name, string description, Func<double, double> ofDouble, Rounding rounding) =>
        catalog.Define(name, description)
            .Form("value INTEGER -> INTEGER", arguments => arguments[0])
            .Form("value BIGINT -> BIGINT", arguments => arguments[0])
            .Form("value DOUBLE -> DOUBLE", arguments => ofDouble((double)arguments[0]!))
            .FormOfResult("value DECIMAL -> DECIMAL", (arguments, type) => Round(arguments[0]!, 0, rounding, type));

    private static void AddRounding(FunctionCatalog catalog, string name, string description, Rounding rounding) =>
        catalog.Define(name, description)
            .Form("value INTEGER -> BIGINT", arguments => (long)(int)arguments[0]!)
            .Form("value BIGINT -> BIGINT", arguments => arguments[0])
            .Form(
                "value DOUBLE -> BIGINT",
                arguments => Casts.Find(SqlType.Double, SqlType.Bigint)!(name == "ROUND" ? RoundUp((double)arguments[0]!) : arguments[0]!))
            .Form("value DOUBLE, places INTEGER -> DOUBLE", arguments => RoundDouble((double)arguments[0]!, (int)arguments[1]!, rounding))
            .FormOfResult(
                "value DECIMAL -> DECIMAL",
                (arguments, type) => Round(arguments[0]!, 0, rounding, type),
                resultOf: types =>
                    types[0] is DecimalType type ? new DecimalType(Math.Max(1, type.Precision - type.Scale), 0) : new DecimalType(1, 0))
            .FormOfResult(
                "value DECIMAL, places INTEGER -> DECIMAL",
                (arguments, type) => Round(arguments[0]!, (int)arguments[1]!, rounding, type));

    private static object Round(object value, int places, Rounding rounding, SqlType type) =>
        Decimals.Fit(Decimals.Round(value, places, rounding), (DecimalType)type);

    /// <summary>Rounds the decimal representation, so that 1.005 is not treated as 1.00499.</summary>
    private static double RoundDouble(double value, int places, Rounding rounding) =>
        double.IsNaN(value) || double.IsInfinity(value) ? throw new ArithmeticException($"{Values.TextOf(value)} cannot be rounded.")
        // Adding 0.0 turns a negative zero into a positive one.
        : Decimals.ToDouble(Decimals.Round(Decimals.Of(value), places, rounding)) + 0.0;

    /// <summary>Rounds half up. It does not add 0.5 first, because that would change large numbers.</summary>
    private static double RoundUp(double value)
    {
        var floor = Math.Floor(value);
        return value - floor >= 0.5 ? floor + 1 : floor;
    }

    private static object? Best(object?[] values, int sign) =>
        values.OfType<object>().Aggregate((object?)null, (best, item) => best is null || Values.Compare(item, best) * sign > 0 ? item : best);

    /// <summary>
    /// Checks that the argument types are unambiguous. As in ksqlDB, different number types may be mixed only if one of them is DOUBLE.
    /// </summary>
    /// <exception cref="SqlException">The types are ambiguous.</exception>
    private static SqlType? OneType(string name, IReadOnlyList<SqlType?> types)
    {
        var known = types.OfType<SqlType>().ToList();
        return known.Count > 0
            && (known.Contains(SqlType.Double)
                || known.DistinctBy(type => type switch { DecimalType => "DECIMAL", { IsNumber: true } => type.ToString(), _ => "" }).Count() == 1)
            ? null
            : throw new SqlException(
                $"Several forms of {name} fit ({string.Join(", ", types.Select(type => type?.ToString() ?? "null"))}). CAST them to one type.");
    }

    private static List<object?> Series(long from, long to, int? given, Func<long, object> convert)
    {
        var step = given ?? (to > from ? 1 : -1);
        if (step == 0 || (to > from && step < 0) || (to < from && step > 0))
        {
            throw new ArgumentException(step == 0 ? "GENERATE_SERIES step cannot be zero." : "GENERATE_SERIES step has wrong sign.");
        }

        var count = (((Int128)to - from) / step) + 1;
        Allocations.ReserveParts(count > MaxSeries ? 0 : (long)count);
        if (count > MaxSeries)
        {
            throw new ArgumentException($"GENERATE_SERIES makes at most {MaxSeries} numbers, and {count} are asked for.");
        }

        return [.. Enumerable.Range(0, (int)count).Select(index => (object?)convert(from + ((long)index * step)))];
    }

    /// <summary>The order of the operations matters: it gives the exact digits that users expect.</summary>
    private static double Radians(double degrees) => degrees / 180 * Math.PI;

    private static object? Distance(object?[] arguments, string unit)
    {
        if (arguments[..4].Contains(null))
        {
            return null;
        }

        var lat1 = (double)arguments[0]!;
        var lon1 = (double)arguments[1]!;
        var lat2 = (double)arguments[2]!;
        var lon2 = (double)arguments[3]!;
        if (Math.Abs(lat1) > 90 || Math.Abs(lat2) > 90 || Math.Abs(lon1) > 180 || Math.Abs(lon2) > 180)
        {
            throw new ArgumentException("GEO_DISTANCE needs latitudes from -90 to 90 and longitudes from -180 to 180.");
        }

        var radius = unit.Trim().ToUpperInvariant() switch
        {
            "" or "KM" or "KILOMETER" or "KILOMETERS" or "KILOMETRE" or "KILOMETRES" => KilometersOfRadius,
            "MI" or "MILE" or "MILES" => MilesOfRadius,
            _ => throw new ArgumentException($"GEO_DISTANCE measures in KM or MI, and not in '{unit}'."),
        };
        static double Haversine(double angle) => Math.Pow(Math.Sin(angle / 2), 2);
        return 2
            * Math.Asin(Math.Sqrt(
                Haversine(Radians(lat2 - lat1)) + (Haversine(Radians(lon2 - lon1)) * Math.Cos(Radians(lat1)) * Math.Cos(Radians(lat2)))))
            * radius;
    }
}
