namespace Milena.Sql.Functions;

internal static class NumberFunctions
{
    private const double EarthRadiusKilometers = 6371;
    private const double EarthRadiusMiles = 3959;
    private const long MaxSeriesLength = 1_000_000;

    private static readonly (string Name, string Description, Func<double, double> Call)[] UnaryDoubleFunctions =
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
        ("RADIANS", "An angle in degrees as radians.", value => ToRadians(value)),
        ("SIN", "The sine of an angle in radians.", Math.Sin),
        ("SINH", "The hyperbolic sine.", Math.Sinh),
        ("SQRT", "The square root.", Math.Sqrt),
        ("TAN", "The tangent of an angle in radians.", Math.Tan),
        ("TANH", "The hyperbolic tangent.", Math.Tanh),
    ];

    public static void AddTo(FunctionCatalog catalog)
    {
        foreach (var (name, description, call) in UnaryDoubleFunctions)
        {
            catalog.Define(name, description)
                .AddOverload("value DOUBLE -> DOUBLE", arguments => call((double)arguments[0]!));
        }

        catalog.Define("ABS", "A number without its sign.")
            .AddOverload("value INTEGER -> INTEGER", arguments => RemoveSign(arguments[0]!))
            .AddOverload("value BIGINT -> BIGINT", arguments => RemoveSign(arguments[0]!))
            .AddOverload("value DOUBLE -> DOUBLE", arguments => Math.Abs((double)arguments[0]!))
            .AddOverload(
                "value DECIMAL -> DECIMAL",
                arguments => Decimals.Compare(arguments[0]!, 0m) < 0 ? Decimals.Negate(arguments[0]!) : arguments[0]);
        DefineRoundingToInteger(
            catalog, "CEIL", "The smallest whole number that is not below a number.", Math.Ceiling, Rounding.Ceiling);
        DefineRoundingToInteger(
            catalog, "FLOOR", "The largest whole number that is not above a number.", Math.Floor, Rounding.Floor);
        catalog.Define("SIGN", "1 for a positive number, -1 for a negative one, 0 for zero.")
            .AddOverload("value INTEGER -> INTEGER", arguments => Math.Sign((int)arguments[0]!))
            .AddOverload("value BIGINT -> INTEGER", arguments => Math.Sign((long)arguments[0]!))
            .AddOverload(
                "value DOUBLE -> INTEGER",
                arguments => arguments[0] is double.NaN ? 0 : Math.Sign((double)arguments[0]!));
        DefineRoundingToPlaces(
            catalog,
            "ROUND",
            "Rounds to a number of decimal places, 0 unless given; a negative number rounds before the point. Halves are rounded up.",
            Rounding.HalfUp);
        DefineRoundingToPlaces(
            catalog,
            "TRUNC",
            "Cuts off all but a number of decimal places, 0 unless given; a negative number cuts before the point.",
            Rounding.TowardZero);
        catalog.Define("POWER", "A number raised to a power.")
            .AddOverload(
                "base DOUBLE, exponent DOUBLE -> DOUBLE",
                arguments => Math.Pow((double)arguments[0]!, (double)arguments[1]!));
        catalog.Define("ATAN2", "The angle of the point (x, y), in radians.")
            .AddOverload(
                "y DOUBLE, x DOUBLE -> DOUBLE", arguments => Math.Atan2((double)arguments[0]!, (double)arguments[1]!));
        catalog.Define("LOG", "The natural logarithm, or that to a base.")
            .AddOverload("value DOUBLE -> DOUBLE", arguments => Math.Log((double)arguments[0]!))
            .AddOverload(
                "base DOUBLE, value DOUBLE -> DOUBLE",
                arguments => ComputeLogarithm((double)arguments[0]!, (double)arguments[1]!));
        catalog.Define("PI", "The number pi.").AddOverload(" -> DOUBLE", _ => Math.PI);
        catalog.Define("RANDOM", "A random number of at least 0 and below 1.")
            .AddOverload(" -> DOUBLE", _ => Random.Shared.NextDouble());
        catalog.Define("GREATEST", "The largest of several values of one type; nulls are ignored.")
            .AddOverload(
                "first ORDERED, values ORDERED... -> ORDERED",
                arguments => FindExtreme(arguments, sign: 1),
                takesNull: true,
                resultOf: types => CheckUnambiguousTypes("GREATEST", types));
        catalog.Define("LEAST", "The smallest of several values of one type; nulls are ignored.")
            .AddOverload(
                "first ORDERED, values ORDERED... -> ORDERED",
                arguments => FindExtreme(arguments, sign: -1),
                takesNull: true,
                resultOf: types => CheckUnambiguousTypes("LEAST", types));
        catalog.Define(
            "GENERATE_SERIES",
            "An array of the whole numbers from one to another, both included, with a step between them, 1 or -1 unless given.",
            category: "ARRAY")
            .AddOverload(
                "from INTEGER, to INTEGER -> ARRAY<INTEGER>",
                arguments => GenerateSeries((int)arguments[0]!, (int)arguments[1]!, null, number => (int)number))
            .AddOverload(
                "from BIGINT, to BIGINT -> ARRAY<BIGINT>",
                arguments => GenerateSeries((long)arguments[0]!, (long)arguments[1]!, null, number => number))
            .AddOverload(
                "from INTEGER, to INTEGER, step INTEGER -> ARRAY<INTEGER>",
                arguments =>
                    GenerateSeries((int)arguments[0]!, (int)arguments[1]!, (int)arguments[2]!, number => (int)number))
            .AddOverload(
                "from BIGINT, to BIGINT, step INTEGER -> ARRAY<BIGINT>",
                arguments =>
                    GenerateSeries((long)arguments[0]!, (long)arguments[1]!, (int)arguments[2]!, number => number));
        catalog.Define(
            "GEO_DISTANCE",
            "The distance of two points on earth, given as latitude and longitude in degrees, in kilometers (KM) or miles (MI).")
            .AddOverload(
                "lat1 DOUBLE, lon1 DOUBLE, lat2 DOUBLE, lon2 DOUBLE -> DOUBLE",
                arguments => ComputeGeoDistance(arguments, "KM"))
            .AddOverload(
                "lat1 DOUBLE, lon1 DOUBLE, lat2 DOUBLE, lon2 DOUBLE, unit STRING -> DOUBLE",
                arguments => ComputeGeoDistance(arguments, (string?)arguments[4] ?? "KM"),
                takesNull: true);
    }

    /// <summary>The smallest integer has no positive counterpart, so ABS returns it unchanged.</summary>
    private static object RemoveSign(object integer) => integer switch
    {
        int value when value < 0 => unchecked(-value),
        long value when value < 0 => unchecked(-value),
        _ => integer,
    };

    private static double ComputeLogarithm(double logBase, double value) =>
        logBase is <= 0 or 1 ? double.NaN : Math.Log(value) / Math.Log(logBase);

    /// <summary>
    /// Returns the cube root. An integer root is returned exactly, although the system library may be off in the last
    /// digit.
    /// </summary>
    private static double CubeRoot(double value)
    {
        var root = Math.Cbrt(value);
        var whole = Math.Round(root);
        return whole * whole * whole == value ? whole : root;
    }

    private static void DefineRoundingToInteger(
        FunctionCatalog catalog,
        string name,
        string description,
        Func<double, double> roundDouble,
        Rounding rounding) =>
        catalog.Define(name, description)
            .AddOverload("value INTEGER -> INTEGER", arguments => arguments[0])
            .AddOverload("value BIGINT -> BIGINT", arguments => arguments[0])
            .AddOverload("value DOUBLE -> DOUBLE", arguments => roundDouble((double)arguments[0]!))
            .AddOverloadWithResultType(
                "value DECIMAL -> DECIMAL", (arguments, type) => RoundDecimal(arguments[0]!, 0, rounding, type));

    private static void DefineRoundingToPlaces(
        FunctionCatalog catalog, string name, string description, Rounding rounding) =>
        catalog.Define(name, description)
            .AddOverload("value INTEGER -> BIGINT", arguments => (long)(int)arguments[0]!)
            .AddOverload("value BIGINT -> BIGINT", arguments => arguments[0])
            .AddOverload("value DOUBLE -> BIGINT", arguments => RoundToBigint(arguments[0]!, rounding))
            .AddOverload(
                "value DOUBLE, places INTEGER -> DOUBLE",
                arguments => RoundDouble((double)arguments[0]!, (int)arguments[1]!, rounding))
            .AddOverloadWithResultType(
                "value DECIMAL -> DECIMAL",
                (arguments, type) => RoundDecimal(arguments[0]!, 0, rounding, type),
                resultOf: types => GetIntegerPartType(types[0]))
            .AddOverloadWithResultType(
                "value DECIMAL, places INTEGER -> DECIMAL",
                (arguments, type) => RoundDecimal(arguments[0]!, (int)arguments[1]!, rounding, type));

    private static object? RoundToBigint(object value, Rounding rounding)
    {
        if (rounding == Rounding.HalfUp)
        {
            value = RoundHalfUp((double)value);
        }

        var truncate = Casts.Find(SqlType.Double, SqlType.Bigint)!;
        return truncate(value);
    }

    private static DecimalType GetIntegerPartType(SqlType? type)
    {
        var integerDigits = type is DecimalType decimalType ? decimalType.Precision - decimalType.Scale : 1;
        return new DecimalType(Math.Max(1, integerDigits), 0);
    }

    private static object RoundDecimal(object value, int places, Rounding rounding, SqlType type) =>
        Decimals.Fit(Decimals.Round(value, places, rounding), (DecimalType)type);

    /// <summary>Rounds the decimal representation, so that 1.005 is not treated as 1.00499.</summary>
    private static double RoundDouble(double value, int places, Rounding rounding)
    {
        if (!double.IsFinite(value))
        {
            throw new ArithmeticException($"{Values.TextOf(value)} cannot be rounded.");
        }

        // Adding 0.0 turns a negative zero into a positive one.
        return Decimals.ToDouble(Decimals.Round(Decimals.Of(value), places, rounding)) + 0.0;
    }

    /// <summary>Rounds half up. It does not add 0.5 first, because that would change large numbers.</summary>
    private static double RoundHalfUp(double value)
    {
        var floor = Math.Floor(value);
        return value - floor >= 0.5 ? floor + 1 : floor;
    }

    /// <param name="sign">1 for the largest value, -1 for the smallest.</param>
    private static object? FindExtreme(object?[] values, int sign)
    {
        object? extreme = null;
        foreach (var value in values.OfType<object>())
        {
            if (extreme is null || Values.Compare(value, extreme) * sign > 0)
            {
                extreme = value;
            }
        }

        return extreme;
    }

    /// <summary>
    /// Checks that the argument types are unambiguous. As in ksqlDB, different number types may be mixed only if one of
    /// them is DOUBLE.
    /// </summary>
    /// <returns>Always null, which selects the result type of the signature.</returns>
    /// <exception cref="SqlException">The types are ambiguous.</exception>
    private static SqlType? CheckUnambiguousTypes(string name, IReadOnlyList<SqlType?> types)
    {
        var knownTypes = types.OfType<SqlType>().ToList();
        if (knownTypes.Contains(SqlType.Double) || knownTypes.DistinctBy(GetNumberKind).Count() == 1)
        {
            return null;
        }

        var typeNames = string.Join(", ", types.Select(type => type?.ToString() ?? "null"));
        throw new SqlException($"Several forms of {name} fit ({typeNames}). CAST them to one type.");

        static string GetNumberKind(SqlType type) => type switch
        {
            DecimalType => "DECIMAL",
            { IsNumber: true } => type.ToString(),
            _ => "",
        };
    }

    private static List<object?> GenerateSeries(long from, long to, int? requestedStep, Func<long, object> convert)
    {
        var direction = to > from ? 1 : -1;
        var step = requestedStep ?? direction;
        if (step == 0)
        {
            throw new ArgumentException("GENERATE_SERIES step cannot be zero.");
        }

        if (to != from && Math.Sign(step) != direction)
        {
            throw new ArgumentException("GENERATE_SERIES step has wrong sign.");
        }

        var count = (((Int128)to - from) / step) + 1;
        Allocations.ReserveParts(count > MaxSeriesLength ? 0 : (long)count);
        if (count > MaxSeriesLength)
        {
            throw new ArgumentException(
                $"GENERATE_SERIES makes at most {MaxSeriesLength} numbers, and {count} are asked for.");
        }

        return [.. Enumerable.Range(0, (int)count).Select(index => (object?)convert(from + ((long)index * step)))];
    }

    /// <summary>The order of the operations matters: it gives the exact digits that users expect.</summary>
    private static double ToRadians(double degrees) => degrees / 180 * Math.PI;

    private static object? ComputeGeoDistance(object?[] arguments, string unit)
    {
        if (arguments[..4].Contains(null))
        {
            return null;
        }

        var lat1 = (double)arguments[0]!;
        var lon1 = (double)arguments[1]!;
        var lat2 = (double)arguments[2]!;
        var lon2 = (double)arguments[3]!;
        var hasInvalidLatitude = Math.Abs(lat1) > 90 || Math.Abs(lat2) > 90;
        var hasInvalidLongitude = Math.Abs(lon1) > 180 || Math.Abs(lon2) > 180;
        if (hasInvalidLatitude || hasInvalidLongitude)
        {
            throw new ArgumentException("GEO_DISTANCE needs latitudes from -90 to 90 and longitudes from -180 to 180.");
        }

        var radius = unit.Trim().ToUpperInvariant() switch
        {
            "" or "KM" or "KILOMETER" or "KILOMETERS" or "KILOMETRE" or "KILOMETRES" => EarthRadiusKilometers,
            "MI" or "MILE" or "MILES" => EarthRadiusMiles,
            _ => throw new ArgumentException($"GEO_DISTANCE measures in KM or MI, and not in '{unit}'."),
        };
        static double Haversine(double angle) => Math.Pow(Math.Sin(angle / 2), 2);
        var latitudeTerm = Haversine(ToRadians(lat2 - lat1));
        var longitudeTerm = Haversine(ToRadians(lon2 - lon1)) * Math.Cos(ToRadians(lat1)) * Math.Cos(ToRadians(lat2));
        var centralAngle = 2 * Math.Asin(Math.Sqrt(latitudeTerm + longitudeTerm));
        return centralAngle * radius;
    }
}
